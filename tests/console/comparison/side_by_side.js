// Puts two pictures side by side. The browser does it, because Node cannot read a PNG.
"use strict";

/** Runs in the page. Both pictures and the result are in Base64. */
async function draw(pictures) {
    const GAP = 24;
    const [left, right] = await Promise.all(pictures.map(async (picture) => {
        const image = new Image();
        image.src = picture && `data:image/png;base64,${picture}`;
        if (picture) await image.decode();
        return image;
    }));
    const width = Math.max(left.width, right.width);
    const canvas = document.createElement("canvas");
    canvas.width = 2 * width + GAP;
    canvas.height = Math.max(left.height, right.height);
    const context = canvas.getContext("2d", { willReadFrequently: true });
    context.fillStyle = "lightgrey";
    context.fillRect(0, 0, canvas.width, canvas.height);
    if (left.width) context.drawImage(left, 0, 0);
    if (right.width) context.drawImage(right, width + GAP, 0);

    context.fillStyle = "red";
    for (let y = 0; y < canvas.height; y += 1) {
        const leftLine = context.getImageData(0, y, width, 1).data;
        const rightLine = context.getImageData(width + GAP, y, width, 1).data;
        if (leftLine.some((value, index) => value !== rightLine[index])) context.fillRect(width + GAP / 4, y, GAP / 2, 1);
    }
    return canvas.toDataURL().split(",")[1];
}

/** Returns a PNG of both, with a red mark beside each line that differs. A missing picture leaves its side grey. */
async function sideBySide(page, left, right) {
    const pictures = [left, right].map((picture) => picture?.toString("base64") ?? "");
    return Buffer.from(await page.evaluate(draw, pictures), "base64");
}

module.exports = { sideBySide };

// Compares the pages of two programs. tests/console/compare runs it, and has the help.
"use strict";

const fs = require("node:fs");
const os = require("node:os");
const path = require("node:path");
const { parseArgs } = require("node:util");

const { launch } = require("../rig/browser");
const { TOP, stopAll } = require("../rig/process");
const { allPages } = require("./pages");
const { Program, WINDOWS } = require("./program");
const { createScene } = require("./scene");
const { sideBySide } = require("./side_by_side");

const OUTPUT = path.join(TOP, "target/console-compare");
const EXIT = { same: 0, different: 1, error: 2 };
/** Without these, Chromium smooths the same edge in several ways, and can leave a part of a long page blank. */
const EXACT_PAINTING = ["--disable-partial-raster", "--run-all-compositor-stages-before-draw"];
/** A picture that differs is taken again, in case the browser had not finished it. */
const TAKES_MAX = 2;

function readArguments() {
    const options = { only: { type: "string", default: "" }, locale: { type: "string", default: "en-GB" } };
    const { values, positionals } = parseArgs({ options, allowPositionals: true });
    if (positionals.length < 1 || positionals.length > 2) throw new Error("name one or two binaries; see --help");
    const binaries = [positionals[0], positionals[1] ?? path.join(TOP, "target/debug/recadero")].map((file) => path.resolve(file));
    for (const binary of binaries) fs.accessSync(binary, fs.constants.X_OK);
    return { binaries, only: new RegExp(values.only), locale: values.locale };
}

/** Takes a picture of each page, and returns both if they differ. */
async function differingPictures(pages, mask) {
    let pictures;
    for (let take = 0; take < TAKES_MAX; take += 1) {
        pictures = await Promise.all(pages.map((page) => {
            return page?.screenshot({ fullPage: true, animations: "disabled", mask: mask ? [page.locator(mask)] : [] });
        }));
        if (pictures.includes(undefined)) break;
        if (pictures[0].equals(pictures[1])) return undefined;
    }
    return pictures;
}

/** Saves the pictures that differ between the two pages, of which one may be missing, and returns their names. */
async function saveDifferences(name, pages, mask, canvas) {
    const names = [];
    for (const window of WINDOWS) {
        await Promise.all(pages.map((page) => page?.setViewportSize(window)));
        const pictures = await differingPictures(pages, mask);
        if (!pictures) continue;
        names.push(`${name}-${window.width}`);
        fs.writeFileSync(path.join(OUTPUT, `${names.at(-1)}.png`), await sideBySide(canvas, ...pictures));
    }
    return names;
}

/** Opens the folded sections of a page, and returns their number. */
function unfold(page) {
    return page.locator("main details:not([open], .menu)").evaluateAll((sections) => {
        for (const section of sections) section.open = true;
        return sections.length;
    });
}

async function comparePage(wanted, programs, canvas) {
    const pages = [];
    // One after the other, because a form changes the data of both.
    for (const [side, program] of Object.entries(programs)) {
        try {
            pages.push(await program.show(wanted));
        } catch (error) {
            console.log(`${wanted.name}: ${side} cannot show it: ${error.message.split("\n")[0]}`);
            pages.push(undefined);
        }
    }
    const subject = wanted.route ?? wanted.name;
    const shown = pages.filter(Boolean);
    if (shown.length === 0) return { subject, isShown: false };

    const different = await saveDifferences(wanted.name, pages, wanted.mask, canvas);
    const unfolded = await Promise.all(shown.map(unfold));
    if (unfolded.some((count) => count > 0)) {
        different.push(...await saveDifferences(`${wanted.name}-unfolded`, pages, wanted.mask, canvas));
    }
    let verdict = "differs";
    if (!pages[0]) verdict = "only in NEW";
    if (!pages[1]) verdict = "only in OLD";
    if (different.length > 0) console.log(`${wanted.name}: ${verdict}`);
    return { subject, isShown: true, different, verdict };
}

/** Writes the index and a summary, and returns the exit status. */
function report(results) {
    const shown = results.filter(({ isShown }) => isShown);
    const changed = shown.filter(({ different }) => different.length > 0);
    const sections = changed.flatMap(({ different, verdict }) => {
        return different.map((name) => `<h2>${name}: ${verdict}</h2><img src="${name}.png" alt="" style="max-width: 100%">`);
    });
    const index = path.join(OUTPUT, "index.html");
    fs.writeFileSync(index, ["<!doctype html><title>OLD and NEW</title>", ...sections].join("\n"));

    const missed = new Set(results.map(({ subject }) => subject));
    for (const { subject } of shown) missed.delete(subject);
    for (const page of missed) console.log(`${page}: neither program shows it; see tests/console/comparison/pages.js`);
    console.log(`${changed.length} of ${shown.length} pages differ: ${index}`);
    if (missed.size > 0) return EXIT.error;
    return changed.length > 0 ? EXIT.different : EXIT.same;
}

async function compare({ binaries, only, locale }, browser, folder) {
    const scene = await createScene(binaries[0], folder);
    const pages = allPages(scene).filter(({ name }) => only.test(name));
    if (pages.length === 0) throw new Error(`no page's name matches ${only}`);
    const programs = {
        OLD: await Program.start(binaries[0], browser, scene, locale),
        NEW: await Program.start(binaries[1], browser, scene, locale),
    };
    const canvas = await browser.newPage();
    fs.rmSync(OUTPUT, { recursive: true, force: true });
    fs.mkdirSync(OUTPUT, { recursive: true });
    const results = [];
    for (const page of pages) results.push(await comparePage(page, programs, canvas));
    return report(results);
}

async function main() {
    const options = readArguments();
    const browser = await launch(EXACT_PAINTING);
    const folder = fs.mkdtempSync(path.join(os.tmpdir(), "recadero-console-compare-"));
    try {
        return await compare(options, browser, folder);
    } finally {
        await browser.close();
        await stopAll();
        fs.rmSync(folder, { recursive: true, force: true });
    }
}

main().then(process.exit, (error) => {
    console.error(`tests/console/compare: ${error.message}`);
    process.exit(EXIT.error);
});

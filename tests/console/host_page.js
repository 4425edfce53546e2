// docs/guides/embedding.md: its host page shows the console as a part of itself.
"use strict";

const assert = require("node:assert");
const path = require("node:path");
const { after, before, describe, it } = require("node:test");

const { Process, TOP, freePorts, until } = require("./rig/process");
const { Service } = require("./rig/service");

module.exports = (shared) => describe("host page", { concurrency: false }, () => {
    let service, host, hostUrl;

    before(async () => {
        const [port] = await freePorts(1);
        hostUrl = `http://127.0.0.1:${port}`;
        service = await Service.serve({
            RECADERO_CONSOLE_EMBED_ORIGINS: hostUrl, RECADERO_CONSOLE_BACK_URL: hostUrl,
            RECADERO_CONSOLE_ACCENT: "#00695c", RECADERO_CONSOLE_WORDING: "general",
        });
        const workspace = await service.putWorkspace("acme", { name: "Acme" });
        await service.api("POST", `${workspace}/endpoints`, { url: "http://127.0.0.1:9/hook", description: "Warehouse", events: ["*"] });
        const variables = { RECADERO_API_URL: service.url, RECADERO_API_TOKEN: service.token, PORT: port };
        host = new Process("host", ["node", path.join(TOP, "docs/examples/embed.js")], variables);
        await host.waitForOutput(/listening/);
    });
    after(async () => {
        await host?.stop();
        await service?.stop();
    });

    for (const [theme, width] of [["light", 1200], ["dark", 390]]) {
        it(`the frame has no header, is ${theme}, and is as high as each page at ${width} px`, async () => {
            const colorScheme = theme === "dark" ? "light" : "dark";
            const context = await shared.browser.newContext({ viewport: { width, height: 800 }, colorScheme });
            const page = await context.newPage();
            await page.goto(`${hostUrl}/?theme=${theme}`);
            const frame = page.frameLocator("iframe");
            const height = async (heading) => {
                await frame.getByRole("heading", { name: heading, level: 1 }).waitFor();
                assert.equal(await frame.locator("header.top").count(), 0);
                assert.equal(await frame.locator("html").evaluate((root) => getComputedStyle(root).colorScheme), theme);
                const fitting = (root) => Math.ceil(root.getBoundingClientRect().height) === innerHeight && innerHeight;
                return until(`the frame to fit ${heading}`, () => frame.locator("html").evaluate(fitting));
            };
            const list = await height("Webhooks");
            await page.screenshot({ path: `target/console/host-page-${theme}.png` });
            await frame.getByRole("link", { name: "Add Webhook" }).click();
            const form = await height("Add Webhook");
            await frame.locator(".advanced > summary").click();
            assert.ok(await height("Add Webhook") > form && form > list);
            await frame.getByRole("link", { name: "Cancel" }).click();
            assert.equal(await height("Webhooks"), list, "the frame shrinks again");
            await context.close();
        });
    }
});

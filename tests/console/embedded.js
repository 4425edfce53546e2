// The console in a frame on another site.
"use strict";

const assert = require("node:assert");
const http = require("node:http");
const { after, before, describe, it } = require("node:test");

const { Service } = require("./rig/service");

module.exports = (shared) => describe("embedded console", { concurrency: false }, () => {
    let service, platform, otherSite;

    /** Starts a site whose page embeds the URL in `frame`. Browsers treat `localhost` and 127.0.0.1 as different sites. */
    async function startSite() {
        const server = http.createServer((request, response) => {
            const frame = new URL(request.url, "http://localhost").searchParams.get("frame") ?? "about:blank";
            response.writeHead(200, { "content-type": "text/html" });
            response.end(`<!DOCTYPE html><title>Platform</title><iframe title="Webhooks" width="900" height="700" src="${frame}"></iframe>`);
        });
        await new Promise((resolve) => server.listen(0, "127.0.0.1", resolve));
        return { server, url: `http://localhost:${server.address().port}` };
    }

    before(async () => {
        platform = await startSite();
        otherSite = await startSite();
        // With an https URL, cookies are `Secure`. Browsers accept these over HTTP from loopback addresses.
        service = await Service.serve({
            RECADERO_CONSOLE_EMBED_ORIGINS: platform.url, RECADERO_PUBLIC_URL: "https://hooks.example",
            RECADERO_CONSOLE_NAME: "Acme Webhooks", RECADERO_CONSOLE_ACCENT: "#00695c",
        });
        await service.putWorkspace("acme", { name: "Acme" });
    });
    after(async () => {
        platform?.server.close();
        otherSite?.server.close();
        await service?.stop();
    });

    /** Opens `siteUrl` with the console in its frame, signed in to a workspace. */
    async function open(siteUrl) {
        const context = await shared.browser.newContext({ viewport: { width: 1000, height: 800 } });
        const page = await context.newPage();
        const consoleUrl = new URL(await service.consoleUrl("acme"));
        const frame = encodeURIComponent(service.url + consoleUrl.pathname + consoleUrl.search);
        await page.goto(`${siteUrl}/?frame=${frame}`);
        return { context, page, console: page.frameLocator("iframe") };
    }

    /** What the clipboard has, as a user would find out. */
    async function paste(page) {
        await page.evaluate(() => document.body.append(document.createElement("textarea")));
        await page.locator("textarea").press("Control+V");
        return page.locator("textarea").inputValue();
    }

    it("users are signed in and can add a webhook", async () => {
        const { context, page, console } = await open(platform.url);
        await console.getByRole("link", { name: "Connect" }).click();
        await console.getByLabel("Endpoint URL").fill("http://127.0.0.1:9/hook");
        await console.getByRole("radio", { name: "All events" }).check();
        await console.getByRole("button", { name: "Save" }).click();
        await console.locator("#secret").waitFor();
        await page.screenshot({ path: "target/console/embedded.png" });

        // This frame has no permission to use the clipboard.
        await console.getByRole("button", { name: "Copy", exact: true }).click();
        await console.getByRole("button", { name: "Copied" }).waitFor();
        assert.equal(await paste(page), await console.locator("#secret").textContent());
        await console.locator("html").evaluate(() => { document.execCommand = () => false; });
        await console.getByRole("button", { name: "Copy", exact: true }).click();
        await console.getByText("Selected. Copy it with Ctrl+C").waitFor();
        assert.equal(await console.locator("html").evaluate(() => `${getSelection()}`), await console.locator("#secret").textContent());

        const session = (await context.cookies()).find(({ name }) => name.includes("session"));
        assert.ok(session.secure && session.sameSite === "None" && session.partitionKey, JSON.stringify(session));
        // The session is valid only in the frame.
        await page.goto(`${service.url}/console`);
        await page.getByLabel("Token").waitFor();
        await context.close();
    });

    it("sites that are not allowed cannot embed the console", async () => {
        const { context, page } = await open(otherSite.url);
        const frame = page.frames().find((frame) => frame !== page.mainFrame());
        assert.ok(!(await frame.content()).includes("Acme"), "the browser blocks the frame");
        await context.close();
    });
});

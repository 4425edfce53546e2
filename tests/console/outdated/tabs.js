// An owner has the console open in two tabs. What happens in the second makes the first out of date, and the first says so.
"use strict";

const assert = require("node:assert");
const { after, before, describe, it } = require("node:test");

const { serveWithArchive } = require("../rig/archived_service");
const { User } = require("../rig/browser");
const { until } = require("../rig/process");
const { Receiver } = require("../rig/receiver");

const SPANISH_PHONE = { locale: "es-ES", viewport: { width: 390, height: 740 } };

/** Presses a button, and waits for the next page. */
const press = (page, name) => Promise.all([page.waitForEvent("load"), page.getByRole("button", { name }).click()]);

/** What a browser tells a page when its tab is selected again. In a browser without windows, no tab is ever hidden. */
const returnTo = (page) => page.evaluate(() => document.dispatchEvent(new Event("visibilitychange")));

/** The class and the text of the message about the last form. */
const message = (page) => page.locator("#message").evaluate((note) => `${note.className}: ${note.textContent}`);

module.exports = (shared) => describe("two tabs", { concurrency: false }, () => {
    let service;

    before(async () => { service = await serveWithArchive(); });
    after(() => service?.stop());

    /** A workspace with a healthy webhook, whose overview is open in `page`. `other` is a second tab. */
    async function owner(test, id, options) {
        const receiver = await Receiver.start();
        const endpoints = `${await service.putWorkspace(id)}/endpoints`;
        const created = await service.api("POST", endpoints, { url: receiver.url, description: "CRM", events: ["*"] });
        const apiPath = `${endpoints}/${created.id}`;
        const publish = (event) => service.publish(id, { event_type: "message.sent", event_id: event });
        await publish("first");
        await until("a delivery", async () => (await service.api("GET", `${apiPath}/attempts`)).data.length > 0);
        const user = await User.create(shared.browser, service, options);
        test.after(() => Promise.all([user.close(), receiver.stop()]));
        const url = service.url + apiPath.replace("/v1", "/console");
        await user.open(await service.consoleUrl(id));
        await user.open(url);
        return { receiver, user, page: user.page, other: await user.context.newPage(), url, apiPath, publish };
    }

    it("the overview says that the other tab has switched the workspace, until that is undone", async (test) => {
        const { user, page, other } = await owner(test, "switched", SPANISH_PHONE);
        const switchTo = async (id) => {
            await other.goto(await service.consoleUrl(id));
            await press(other, `Cambiar a ${id}`);
        };
        await service.putWorkspace("another");
        await switchTo("another");
        const note = page.getByRole("alert");
        await note.getByText("Esta página no está actualizada. No tienes acceso a este espacio de trabajo. Has iniciado sesión en another.").waitFor();
        await user.checkPage("outdated-switched");
        await switchTo("switched");
        await note.waitFor({ state: "detached" });
    });

    it("the overview says that the webhook was deleted, even while it is in use", async (test) => {
        const { user, page, other, url } = await owner(test, "deleted");
        await page.locator("#live a").first().focus();
        await other.goto(`${url}/delete`);
        await press(other, "Delete");
        await page.getByRole("alert").getByText("This page is out of date. This webhook does not exist or has been deleted.").waitFor();
        await user.checkPage("outdated-deleted");
    });

    it("an overview that is in use names the new state, and refreshes afterwards", async (test) => {
        const { page, apiPath } = await owner(test, "in-use");
        const link = page.locator("#live a").first();
        await link.focus();
        await service.api("POST", `${apiPath}/disable`);
        await page.getByRole("alert").getByText("This page is out of date. Status changed: Disabled manually.").waitFor();
        assert.ok(await link.evaluate((element) => element === document.activeElement));
        await link.blur();
        await page.locator("#head").getByText("Disabled manually").waitFor();
        assert.equal(await page.getByRole("alert").count(), 0);
    });

    it("the overview follows a change of the name and the URL", async (test) => {
        const { receiver, page, apiPath } = await owner(test, "renamed");
        await service.api("PATCH", apiPath, { description: "ERP" });
        await page.getByRole("heading", { level: 1, name: "ERP" }).waitFor();
        await service.api("PATCH", apiPath, { url: `${receiver.url}/moved` });
        await page.locator("#webhook-url", { hasText: "/moved" }).waitFor();
    });

    it("the overview says when the network or a proxy fails, and when they work again", async (test) => {
        const { page } = await owner(test, "offline");
        const note = page.getByRole("alert").getByText("This page is out of date. The service cannot be reached.");
        for (const fail of [(route) => route.abort(), (route) => route.fulfill({ status: 502, body: "<h1>Bad Gateway</h1>" })]) {
            await page.route("**/live?*", fail);
            await note.waitFor();
            await page.unroute("**/live?*");
            await note.waitFor({ state: "detached" });
        }
    });

    it("the list and the other tabs of a webhook catch up when the owner returns", async (test) => {
        const { user, page, other, url, apiPath } = await owner(test, "returned");
        await user.open(`${url}/settings`);
        await other.goto(`${service.url}/console/workspaces/returned`);
        await service.api("POST", `${apiPath}/disable`);
        for (const tab of [page, other]) {
            await returnTo(tab);
            await tab.locator(".state", { hasText: "Disabled manually" }).waitFor();
        }
        assert.equal(await page.locator("#head [aria-current=page]").textContent(), "Settings");
        await service.api("DELETE", apiPath);
        await returnTo(page);
        await page.getByRole("alert").getByText("has been deleted").waitFor();
        await returnTo(other);
        await other.getByRole("link", { name: "Connect" }).waitFor();
    });

    it("Only new events does not report success after the other tab has enabled the webhook", async (test) => {
        const { receiver, user, page, other, url, apiPath, publish } = await owner(test, "enabled", SPANISH_PHONE);
        await service.api("POST", `${apiPath}/disable`);
        await publish("old");
        await until("the event to wait", async () => (await service.api("GET", apiPath)).backlog.events === 1);
        for (const tab of [page, other]) await tab.goto(`${url}/enable`);
        await press(other, "Habilitar");
        await page.getByLabel("Solo los eventos nuevos").check();
        await press(page, "Habilitar");
        assert.match(await message(page), /^note warn: .*tu elección no se ha aplicado/);
        await user.checkPage("outdated-enabled");
        await until("the old event", () => receiver.deliveredIds().includes("old"));
    });

    it("Finish rotation works after another change, but not after another rotation", async (test) => {
        const { user, page, other, url, apiPath } = await owner(test, "rotated", { javaScriptEnabled: false });
        await service.api("POST", `${apiPath}/rotate-secret`);
        await user.open(`${url}/signatures`);
        await other.goto(`${url}/rotate-secret`);
        await press(other, "Rotate secret");
        await press(page, "Finish rotation");
        assert.match(await message(page), /^note warn: The rotation was not finished/);
        await service.api("PATCH", apiPath, { description: "Another name" });
        await press(page, "Finish rotation");
        assert.match(await message(page), /^note good: Rotation finished/);
    });

    it("simultaneous deliveries can be taken back, but not after the other tab has changed them", async (test) => {
        const { user, page, other, apiPath } = await owner(test, "lanes", SPANISH_PHONE);
        const fewer = "Enviar menos a la vez";
        await service.api("PATCH", apiPath, { lanes: 16 });
        await page.getByText("Enviamos hasta 16 eventos a la vez.").waitFor();
        await user.checkPage("outdated-lanes");
        await page.getByRole("link", { name: fewer }).click();
        await page.getByLabel("4 a la vez").check();
        await user.checkPage("outdated-fewer-lanes");
        await other.goto(page.url());
        await press(other, fewer);
        await press(page, fewer);
        assert.match(await message(page), /^note warn: Tu elección no se ha aplicado/);
        assert.equal((await service.api("GET", apiPath)).lanes, 1);
    });
});

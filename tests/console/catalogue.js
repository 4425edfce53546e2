// The form of a webhook with a long catalogue. tests/api/pages/catalogue.rs has one of 2,000 event types.
"use strict";

const assert = require("node:assert");
const { after, before, describe, it } = require("node:test");

const { User } = require("./rig/browser");
const { Service } = require("./rig/service");

const ACTIONS = ["created", "updated", "deleted", "paid", "refunded", "shipped", "opened", "closed", "locked", "moved"];
const SUBJECTS = ["order", "invoice", ...Array.from({ length: 23 }, (_, number) => `thing_${number}`)];

module.exports = (shared) => describe("catalogue", { concurrency: false }, () => {
    let service, user, page;

    before(async () => {
        const types = SUBJECTS.flatMap((subject) => ACTIONS.map((action) => `${subject}.${action}`));
        service = await Service.serve({ RECADERO_EXTRA_EVENT_TYPES: types.join() });
        await service.putWorkspace("acme");
        user = await User.create(shared.browser, service);
        page = user.page;
    });
    after(async () => {
        await user?.close();
        await service?.stop();
    });

    it("users filter the types, select a type and a whole group, and keep a condition through an edit", async () => {
        await user.open(await service.consoleUrl("acme"));
        await page.getByRole("link", { name: "Connect" }).click();
        const [url, filter] = [page.locator("#url"), page.locator("#type-filter")];
        await url.fill("http://[::1]:3000/hook");
        await page.locator(".local", { hasText: "We cannot reach your computer." }).waitFor();
        await user.screenshot("catalogue-groups");
        await url.fill("http://127.0.0.1:9/hook");

        await filter.fill("nothing");
        await filter.press("Enter");
        assert.equal(await page.locator("#no-types").textContent(), "No event types match.");
        await filter.fill("ORDER pa");
        assert.deepEqual(await page.locator(".event-type:not([hidden]) code").allTextContents(), ["order.paid"]);
        await page.locator("[value='order.paid']").check();
        await page.locator("[data-options]:visible").click();
        await page.locator("textarea:visible").fill('{"total": [5]}');
        await user.checkPage("catalogue-filtered");
        await filter.fill("invoice");
        await page.locator("[value='invoice.*']").check();
        await page.locator("button.main").click();
        await page.locator("#secret").waitFor();

        const endpoint = async () => (await service.api("GET", "/v1/workspaces/acme/endpoints")).data[0];
        await user.open(`/console/workspaces/acme/endpoints/${(await endpoint()).id}/edit`);
        await page.locator("#description").fill("Edited");
        await page.setViewportSize({ width: 390, height: 800 });
        await user.screenshot("catalogue-edit-phone");
        await page.locator("button.main").click();
        await page.waitForURL("**/settings");
        const { description, events, conditions } = await endpoint();
        assert.deepEqual([description, events, conditions], ["Edited", ["invoice.*", "order.paid"], { "order.paid": { total: [5] } }]);
    });
});

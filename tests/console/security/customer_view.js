// Somebody in support sees a workspace as its customer does, with a staff token and within its scopes.
"use strict";

const assert = require("node:assert");
const { after, before, describe, it } = require("node:test");

const { serveWithArchive } = require("../rig/archived_service");
const { User } = require("../rig/browser");
const { until } = require("../rig/process");
const { Receiver } = require("../rig/receiver");

const ENGLISH = { view: "View as customer", banner: "You see acme as the customer does.", end: "Back to your own view", unknown: "Check the ID." };
const SPANISH = { view: "Ver como cliente", banner: "Ves acme como lo ve el cliente.", end: "Volver a tu vista", unknown: "Comprueba el ID." };

const STAFF = [
    { name: "default", words: SPANISH, seesPayloads: false, options: { locale: "es-ES", viewport: { width: 390, height: 740 } } },
    { name: "writer", scopes: ["endpoints:write"], words: ENGLISH, seesPayloads: false, options: { javaScriptEnabled: false } },
    { name: "reader", scopes: ["endpoints:read", "payloads:read"], words: ENGLISH, seesPayloads: true, options: {} },
];

module.exports = (shared) => describe("the customer's view", { concurrency: false }, () => {
    let service, receiver;

    before(async () => {
        service = await serveWithArchive();
        receiver = await Receiver.start();
        const workspace = await service.putWorkspace("acme", { name: "Acme" });
        await service.api("POST", `${workspace}/endpoints`, { url: `${receiver.url}/key-in-path`, description: "CRM", events: ["*"] });
        await service.publish("acme", { event_type: "message.sent", event_id: "e1", text: "private words" });
        await until("the event to arrive", () => receiver.deliveredIds().includes("e1"));
    });
    after(async () => {
        await receiver?.stop();
        await service?.stop();
    });

    for (const { name, scopes, words, seesPayloads, options } of STAFF) {
        it(`a ${name} staff token gets the customer's pages, and no more than its scopes allow`, async (test) => {
            const { token } = await service.api("POST", "/v1/staff-tokens", { name, scopes });
            const user = await User.create(shared.browser, service, options);
            test.after(() => user.close());
            const { page } = user;
            await user.open("/console/workspaces/amce");
            await page.getByLabel("Token").fill(token);
            await page.getByLabel("Token").press("Enter");
            await page.getByText(words.unknown).waitFor();
            assert.doesNotMatch(await page.locator("main").innerText(), /none/);
            await user.checkPage(`customer-view-${name}-unknown`);

            await user.open("/console/workspaces/acme");
            await page.getByRole("button", { name: words.view }).click();
            await page.getByText(words.banner).waitFor();
            assert.equal(await page.locator("header nav").count(), 0);
            await user.checkPage(`customer-view-${name}`);
            await page.getByRole("link", { name: "CRM" }).click();
            await page.locator("#live").waitFor();
            assert.ok(!(await page.content()).includes("key-in-path"));
            assert.equal(await page.locator("#head .actions").count(), 0);
            await user.open(`${page.url()}/events/e1`);
            assert.equal((await page.content()).includes("private words"), seesPayloads);

            await page.getByRole("button", { name: words.end }).click();
            await page.getByRole("button", { name: words.view }).waitFor();
            assert.equal(await page.locator("header nav").count(), 1);
        });
    }
});

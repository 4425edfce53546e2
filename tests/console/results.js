// An action ends on a page that shows its result, and neither Back nor Reload sends a form again.
"use strict";

const assert = require("node:assert");
const { after, before, describe, it } = require("node:test");

const { User } = require("./rig/browser");
const { until } = require("./rig/process");
const { Receiver } = require("./rig/receiver");
const { Service } = require("./rig/service");

module.exports = (shared) => describe("results of actions", { concurrency: false }, () => {
    let service;

    before(async () => { service = await Service.dev(); });
    after(() => service?.stop());

    /** A workspace with a webhook, and its owner, who is signed in. */
    async function customer(test, id, options) {
        const receiver = await Receiver.start();
        const user = await User.create(shared.browser, service, options);
        test.after(() => Promise.all([user.close(), receiver.stop()]));
        const endpoints = `${await service.putWorkspace(id)}/endpoints`;
        const apiPath = `${endpoints}/${(await service.api("POST", endpoints, { url: receiver.url, events: ["*"] })).id}`;
        await user.open(await service.consoleUrl(id));
        const { page } = user;
        let posts = 0;
        page.on("request", (request) => { if (request.isNavigationRequest() && request.method() === "POST") posts++; });
        return {
            receiver, user, page, apiPath,
            path: apiPath.replace("/v1", "/console"),
            publish: (event_id) => service.publish(id, { event_type: "message.sent", event_id }),
            press: (name) => Promise.all([page.waitForEvent("load"), page.getByRole("button", { name }).click()]),
            /** Goes back or reloads. The browser must show a page of the console, and get it without a form. */
            async safely(move) {
                const postsBefore = posts;
                await page[move]();
                await page.locator("main h1").waitFor();
                assert.equal(posts, postsBefore, `${move} has sent a form again`);
            },
        };
    }

    it("the page shows that three dropped events have arrived, and Back does not send them again", async (test) => {
        const { receiver, user, page, apiPath, path, publish, press, safely } = await customer(test, "resent");
        const events = ["one", "two", "three"];
        receiver.status = 500;
        for (const event of events) await publish(event);
        await until("three dropped events", async () => (await service.api("GET", apiPath)).dropped.events === 3);
        Object.assign(receiver, { status: 200, delayMs: 200 });
        await user.open(`${path}/dropped`);
        await page.locator("h1").getByText("Failing").waitFor();
        await press("Resend 3 events");
        await safely("reload");
        await press("Resend");

        await page.getByRole("heading", { name: "Events are being delivered" }).waitFor();
        await page.getByText("Resend finished: 3 of 3 delivered").waitFor();
        await page.locator("#delivered").getByText("3", { exact: true }).waitFor();
        assert.doesNotMatch(await page.locator("main").innerText(), /Failing|not delivered/);
        await user.checkPage("results-resent");
        await safely("reload");
        await safely("goBack");
        await page.getByRole("heading", { name: "No stored events match." }).waitFor();
        await safely("goBack");
        await page.getByText("No dropped events").waitFor();
        assert.deepEqual(receiver.deliveredIds().toSorted(), events.toSorted());
    });

    it("the backlog shrinks on the page after Enable in the list of webhooks", async (test) => {
        const { receiver, user, page, apiPath, publish, press, safely } = await customer(test, "enabled");
        await service.api("POST", `${apiPath}/disable`);
        for (let number = 0; number < 10; number++) await publish(`e${number}`);
        await until("the backlog", async () => (await service.api("GET", apiPath)).backlog.events === 10);
        receiver.delayMs = 200;
        await user.open("/console/workspaces/enabled");
        await page.getByRole("link", { name: "Enable" }).click();
        await press("Enable");
        await page.locator("#delivered").getByText("10", { exact: true }).waitFor();
        await page.locator("#waiting").getByText("0", { exact: true }).waitFor();
        await safely("goBack");
    });

    for (const javaScriptEnabled of [true, false]) {
        it(`secrets and erasures are not repeated, ${javaScriptEnabled ? "with" : "without"} scripts`, async (test) => {
            const id = `again-${javaScriptEnabled}`;
            const { user, page, path, press, safely } = await customer(test, id, { javaScriptEnabled });
            await user.open(`${path}/rotate-secret`);
            await press("Rotate secret");
            const secret = await page.locator("#secret").textContent();
            await safely("reload");
            assert.ok(!(await page.content()).includes(secret));
            await press("Show secret");
            assert.equal(await page.locator("#secret").textContent(), secret);

            await user.open(`/console/workspaces/${id}/erase`);
            await page.locator("[name=contact_id]").fill("marta");
            await Promise.all([page.waitForEvent("load"), page.keyboard.press("Enter")]);
            await safely("reload");
            await press("Erase data");
            await safely("reload");
            await page.getByText("Erased at").waitFor();
            await safely("goBack");
        });
    }

    it("Back passes a form that was refused", async (test) => {
        const { user, page, safely } = await customer(test, "refused");
        await user.open("/console/workspaces/refused/notices");
        const field = page.locator("form[action$='/notices/slack'] [name=url]");
        const save = async (url) => {
            await field.fill(url);
            await Promise.all([page.waitForEvent("load"), field.press("Enter")]);
        };
        await save("ftp://127.0.0.1/");
        await page.locator("[aria-invalid=true]").waitFor();
        await user.open("/console/workspaces/refused");
        await safely("goBack");
        await field.waitFor();
    });
});

// The overview of a webhook in the states that story.js does not pass through.
"use strict";

const assert = require("node:assert");
const { after, before, describe, it } = require("node:test");

const { User } = require("./rig/browser");
const { until } = require("./rig/process");
const { Receiver } = require("./rig/receiver");
const { Service } = require("./rig/service");

const DESCRIPTION = `<img src=x onerror=alert(1)>"'&amp; ${"W".repeat(60)}`;
const URL_END = "/incoming/42";

module.exports = (shared) => describe("overview", { concurrency: false }, () => {
    let service, receiver, user, page, url, apiPath, consolePath;
    const endpoint = () => service.api("GET", apiPath);
    const publish = (event_id) => service.publish("acme", { event_type: "message.sent", event_id });
    const waitForMessage = (text) => page.getByRole("status").filter({ hasText: text }).waitFor();

    before(async () => {
        service = await Service.dev();
        receiver = await Receiver.start();
        url = `${receiver.url}${"/automations".repeat(20)}${URL_END}`;
        const endpoints = `${await service.putWorkspace("acme")}/endpoints`;
        const { id } = await service.api("POST", endpoints, { url, events: ["*"], description: DESCRIPTION });
        apiPath = `${endpoints}/${id}`;
        consolePath = apiPath.replace("/v1", "/console");
        user = await User.create(shared.browser, service, {
            viewport: { width: 390, height: 740 }, permissions: ["clipboard-read", "clipboard-write"],
        });
        page = user.page;
        await user.open(await service.consoleUrl("acme"));
    });
    after(async () => {
        await user?.close();
        await receiver?.stop();
        await service?.stop();
    });

    it("a long URL is one line that shows its end, and is copied whole", async () => {
        await user.open(consolePath);
        const [start, end] = await page.locator("#webhook-url > span").evaluateAll((parts) => parts.map((part) => ({
            text: part.textContent, isCut: part.scrollWidth > part.clientWidth, ...part.getBoundingClientRect().toJSON(),
        })));
        assert.deepEqual([start.isCut, end.isCut, end.top], [true, false, start.top]);
        assert.ok(end.text.endsWith(URL_END) && end.right < 390 && end.height < 24, JSON.stringify(end));
        await page.getByRole("button", { name: "Copy: URL" }).click();
        await page.getByRole("button", { name: "Copied" }).waitFor();
        assert.equal(await page.evaluate(() => navigator.clipboard.readText()), url);
    });

    it("the bar of the error quota shows its share at full height", async () => {
        receiver.status = 500;
        await publish("lost");
        await until("the event to be dropped", async () => (await endpoint()).dropped.events === 1);
        await user.open(consolePath);
        await page.getByText("4 of 30 failures allowed").waitFor();
        // In one step, because an update replaces the elements.
        const [track, bar] = await page.evaluate(
            () => [...document.querySelectorAll(".gauge, .gauge > rect")].map((it) => it.getBoundingClientRect().toJSON()),
        );
        assert.equal(bar.height, track.height);
        assert.ok(Math.abs(bar.width / track.width - 4 / 30) < 0.01, `${bar.width} of ${track.width} px`);
        await user.checkPage("overview-failing");
    });

    it("a webhook that works again is not green until its dropped events are recovered", async () => {
        receiver.status = 200;
        await publish("later");
        await page.getByRole("heading", { name: "Your server is missing 1 event" }).waitFor();
        assert.equal(await page.locator("h1").textContent(), `${DESCRIPTION} Events missing`);
        await user.checkPage("overview-missing");
        await page.getByRole("button", { name: "Resend 1 event" }).click();
        await page.getByRole("button", { name: "Resend" }).click();
        await until("the event to be delivered", () => receiver.deliveredIds().includes("lost"));
        await user.open(consolePath);
        await page.getByRole("heading", { name: "Events are being delivered" }).waitFor();
    });

    it("an event that stops its webhook can be skipped, and the others arrive", async () => {
        await service.api("PATCH", apiPath, { on_exhausted: "hold" });
        receiver.status = 422;
        for (const event of ["bad", "good"]) await publish(event);
        await page.getByText("it stops the webhook until you skip it").waitFor();
        await user.checkPage("overview-held");
        receiver.status = 200;
        await user.open("/console/workspaces/acme");
        assert.equal(await page.locator(".name > bdi").textContent(), DESCRIPTION);
        await user.checkPage("overview-held-list");
        await page.getByRole("link", { name: "Enable" }).click();
        assert.equal(await page.locator("h1").textContent(), `Enable ${DESCRIPTION}?`);
        await user.checkPage("overview-held-enable");
        await user.open(apiPath.replace("/v1", "/console"));
        await page.getByRole("link", { name: "Skip this event" }).click();
        await user.checkPage("overview-held-skip");
        await page.getByRole("button", { name: "Skip and enable" }).click();
        await waitForMessage("Event skipped. Webhook enabled. 1 event left in Dropped. The first event was delivered.");
        assert.deepEqual(receiver.deliveredIds(), ["later", "lost", "good"]);
    });
});

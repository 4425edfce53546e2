// A customer with a distant server follows the console's suggestion, and turns batches on.
"use strict";

const assert = require("node:assert");
const { after, before, describe, it } = require("node:test");

const { User } = require("./rig/browser");
const { until } = require("./rig/process");
const { Receiver } = require("./rig/receiver");
const { Service } = require("./rig/service");

/** Sent one by one, these take three minutes. */
const EVENTS = 900;
const ROUND_TRIP_MS = 200;

module.exports = (shared) => describe("batches", { concurrency: false }, () => {
    let service, receiver, user, page, apiPath, consolePath;
    const lastBatch = (status) => {
        const isWanted = (request) => request.status === status && request.headers["x-webhook-batch"] > 1;
        const { headers, body } = receiver.requests.findLast(isWanted);
        return { id: headers["webhook-id"], events: JSON.parse(body).events };
    };

    before(async () => {
        service = await Service.dev();
        receiver = await Receiver.start();
        Object.assign(receiver, { delayMs: ROUND_TRIP_MS, bodyBytesMax: 10_000 });
        const endpoints = `${await service.putWorkspace("acme")}/endpoints`;
        apiPath = `${endpoints}/${(await service.api("POST", endpoints, { url: receiver.url, events: ["*"] })).id}`;
        consolePath = apiPath.replace("/v1", "/console");
        user = await User.create(shared.browser, service);
        page = user.page;
        await user.open(await service.consoleUrl("acme"));
    });
    after(async () => {
        await user?.close();
        await receiver?.stop();
        await service?.stop();
    });

    it("the overview suggests batches, and the form turns them on", async () => {
        for (let n = 0; n < EVENTS; n++) await service.publish("acme", { event_type: "message.sent", event_id: `evt-${n}` });
        await user.open(consolePath);
        await page.getByText("Each request to your server").waitFor();
        await user.checkPage("batches-suggestion");
        await page.getByRole("link", { name: "Speed up deliveries" }).click();
        await page.getByRole("link", { name: "Set up batches" }).click();
        await page.getByLabel("Send several events in one request").check();
        await page.getByLabel("Maximum events per request").fill("120");
        await user.checkPage("batches-form");
        await page.getByRole("button", { name: "Save" }).click();
        await page.getByText("Up to 120 events and 98304 bytes per request").waitFor();
        await user.checkPage("batches-settings");
        await until("the backlog to be delivered", async () => (await service.api("GET", apiPath)).backlog.events === 0);
    });

    it("the pages of events name their batches", async () => {
        const { id, events } = lastBatch(200);
        await user.open(`${consolePath}/events/${events[1].id}`);
        await page.getByRole("link", { name: id }).waitFor();
        await user.checkPage("batches-follower");
        await page.getByRole("link", { name: "Show request and response" }).click();
        await page.getByText("thank you").first().waitFor();
        assert.equal(await page.locator("#event-id").textContent(), events[0].id);
        await user.open(`${consolePath}/events/${lastBatch(413).events[0].id}`);
        await page.getByText("Batch split, no attempt used").first().click();
        await user.checkPage("batches-split");
    });

    it("the help explains batches, also in Spanish", async (test) => {
        const reader = await User.create(shared.browser, service, { locale: "es-MX" });
        test.after(() => reader.close());
        await reader.open("/console/help#batches");
        await reader.page.getByText("Reconoce los repetidos por el id de cada evento").waitFor();
        await reader.checkPage("batches-help");
    });
});

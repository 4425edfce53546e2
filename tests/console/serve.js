// `recadero serve` with Redis and RabbitMQ: a webhook with one lane, from its first event until it is enabled again.
// workspace.js tests all other actions, on `recadero dev`.
"use strict";

const assert = require("node:assert");
const { after, before, describe, it } = require("node:test");

const { User } = require("./rig/browser");
const { until } = require("./rig/process");
const { Receiver } = require("./rig/receiver");
const { Service } = require("./rig/service");

const message = (number) => ({ event_type: "message.received", event_id: `m-${number}`, number });

module.exports = (shared) => describe("recadero serve", { concurrency: false }, () => {
    let service, receiver, user, page;

    before(async () => {
        service = await Service.serve({ RECADERO_RETRY_DELAYS: "1s,1s,1s", RECADERO_QUOTA_LIMIT: "5" });
        receiver = await Receiver.start();
        await service.putWorkspace("acme");
        user = await User.create(shared.browser, service);
        page = user.page;
    });
    after(async () => {
        await user?.close();
        await receiver?.stop();
        await service?.stop();
    });

    it("users can sign in with a link and add a webhook", async () => {
        await user.open(await service.consoleUrl("acme"));
        assert.equal(new URL(page.url()).pathname + new URL(page.url()).search, "/console/workspaces/acme");
        await user.checkPage("serve-connect");
        await page.getByRole("link", { name: "Connect" }).click();
        // The URL is checked while the user types.
        await page.getByLabel("Endpoint URL").fill("https://10.0.0.1/");
        await page.locator("#url-check").getByText("public addresses").waitFor();
        await user.checkPage("serve-url-error");
        await page.getByLabel("Endpoint URL").fill(receiver.url);
        await page.getByText("Valid URL").waitFor();
        await page.getByLabel("New Incoming Message").check();
        await page.getByRole("button", { name: "Save" }).click();
        await page.getByRole("heading", { name: "Webhook added" }).waitFor();
        assert.match(await page.locator("#secret").textContent(), /^whsec_/);
        await user.checkPage("serve-secret");
        await page.getByRole("link", { name: "Go to webhook" }).click();
        await user.checkPage("serve-endpoint-new");
    });

    it("a delivery appears without reloading the page", async () => {
        await service.publish("acme", message(1));
        await page.getByRole("cell", { name: "m-1" }).or(page.getByText("m-1")).first().waitFor();
        await user.checkPage("serve-endpoint");
    });

    it("users see retries, and why the webhook was disabled", async () => {
        receiver.status = 500;
        for (let number = 2; number <= 6; number += 1) await service.publish("acme", message(number));
        await page.getByText(/Event m-\d · Attempt [234] at .* · \d later events? waiting/).waitFor();
        await page.getByRole("heading", { name: "We disabled this webhook" }).waitFor({ timeout: 60_000 });
        await page.getByText("Why it was disabled").click();
        await page.getByText("More than 5 attempts failed within 30 min.").waitFor();
        await page.getByText("HTTP 500").first().waitFor();
        await user.checkPage("serve-disabled");
    });

    it("users can enable a webhook that still fails, and queued events arrive in order", async () => {
        await page.locator("#live").getByRole("link", { name: "Enable" }).click();
        await page.getByRole("button", { name: "Enable" }).click();
        await page.getByRole("status").filter({ hasText: "The first event failed: HTTP 500." }).waitFor();
        // Before taking the screenshot, because more failures would disable the webhook again.
        receiver.status = 200;
        await user.checkPage("serve-enabled");
        await until("all events to be delivered", () => receiver.deliveredIds().includes("m-6"));
        const delivered = receiver.deliveredIds().filter((id) => id.startsWith("m-"));
        assert.deepEqual(delivered, [...delivered].sort(), "events are delivered in order");
    });
});

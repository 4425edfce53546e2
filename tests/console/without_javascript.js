// All forms of the console, in a browser without JavaScript.
"use strict";

const assert = require("node:assert");
const { after, before, describe, it } = require("node:test");

const { User } = require("./rig/browser");
const { until } = require("./rig/process");
const { Receiver } = require("./rig/receiver");
const { Service } = require("./rig/service");

module.exports = (shared) => describe("without JavaScript", { concurrency: false }, () => {
    let service, receiver, user, page, endpointPath;
    const waitForMessage = (text) => page.getByRole("status").filter({ hasText: text }).waitFor();

    before(async () => {
        service = await Service.dev();
        receiver = await Receiver.start();
        await service.putWorkspace("acme");
        user = await User.create(shared.browser, service, { javaScriptEnabled: false });
        page = user.page;
    });
    after(async () => {
        await user?.close();
        await receiver?.stop();
        await service?.stop();
    });

    it("users can add a webhook, and the form shows errors", async () => {
        await user.open(await service.consoleUrl("acme"));
        await page.getByRole("link", { name: "Connect" }).click();
        await page.getByLabel("Endpoint URL").fill("https://10.0.0.1/");
        await page.getByLabel("Description").fill("kept");
        await page.getByRole("button", { name: "Save" }).click();
        await page.locator(".field-error").first().waitFor();
        assert.equal(await page.getByLabel("Description").inputValue(), "kept");
        await user.checkPage("no-javascript-form-error");
        await page.getByLabel("Endpoint URL").fill(receiver.url);
        await page.getByRole("checkbox", { name: "New Outgoing Message" }).check();
        await page.getByRole("button", { name: "Save" }).click();
        await page.locator("#secret").waitFor();
        assert.equal(await page.getByRole("button", { name: "Copy" }).count(), 0, "actions that need JavaScript are hidden");
        await user.checkPage("no-javascript-secret");
        await page.getByRole("link", { name: "Go to webhook" }).click();
        endpointPath = new URL(page.url()).pathname;
    });

    it("users can test, edit, disable and enable a webhook, and rotate its secret", async () => {
        await page.locator("#head .actions").getByRole("link", { name: "Test" }).click();
        await page.getByLabel("Event type").selectOption({ label: "New Contact" });
        await page.getByRole("button", { name: "Send test event" }).click();
        await waitForMessage("Test event delivered");
        assert.equal(receiver.requests.at(-1).headers["x-webhook-event"], "contact.created");
        await user.open(`${endpointPath}/rotate-secret`);
        await page.getByRole("button", { name: "Rotate secret" }).click();
        await page.locator("#secret").waitFor();
        await user.open(`${endpointPath}/edit`);
        await page.getByLabel("Description").fill("edited");
        await page.getByRole("button", { name: "Save" }).click();
        await waitForMessage("saved");
        await user.open(endpointPath);
        await page.locator(".menu > summary").click();
        await page.getByRole("link", { name: "Disable" }).click();
        await page.getByRole("button", { name: "Disable" }).click();
        await waitForMessage("Webhook disabled");
        await service.publish("acme", { event_type: "message.sent", event_id: "waiting" });
        const endpoint = () => service.api("GET", `/v1${endpointPath.slice("/console".length)}`);
        await until("the event to be queued", async () => (await endpoint()).backlog.events === 1);
        await user.open(endpointPath);
        await user.checkPage("no-javascript-disabled");
        await page.locator("#live").getByRole("link", { name: "Enable" }).click();
        await page.getByLabel("Discards 1 waiting event").check();
        await page.getByRole("button", { name: "Enable" }).click();
        await waitForMessage("Webhook enabled");
    });

    it("users can resend delivered and dropped events", async () => {
        await service.publish("acme", { event_type: "message.sent", event_id: "one" });
        await until("event one to be delivered", () => receiver.deliveredIds().includes("one"));
        await user.open(`${endpointPath}/events/one`);
        await page.getByRole("button", { name: "Resend" }).click();
        await waitForMessage("Resending");
        receiver.status = 500;
        await service.publish("acme", { event_type: "message.sent", event_id: "two" });
        const endpoint = endpointPath.split("/").at(-1);
        const dropped = async () => (await service.api("GET", `/v1/workspaces/acme/endpoints/${endpoint}/dropped`)).data;
        await until("event two to be dropped", async () => (await dropped()).some(({ event_id }) => event_id === "two"));
        receiver.status = 200;
        await user.open(`${endpointPath}/dropped`);
        await page.locator("summary").filter({ hasText: "Period" }).click();
        await page.getByLabel("Dropped since").fill("2020-01-01T00:00:01");
        await page.getByRole("button", { name: "Filter" }).click();
        await page.waitForURL(/since=2020/);
        await page.getByRole("button", { name: /Resend \d events?/ }).click();
        await page.getByRole("heading", { name: /Resend \d events?/ }).waitFor();
        await user.checkPage("no-javascript-resend");
        await page.getByRole("button", { name: "Resend" }).click();
        await waitForMessage("Started to resend 1 event.");
        await until("event two to be delivered", () => receiver.deliveredIds().includes("two"));
    });

    it("users can filter attempts and change the language", async () => {
        await user.open(`${endpointPath}/attempts`);
        await page.locator(".views summary").click();
        await page.getByRole("link", { name: /^Failed attempts \d+$/ }).click();
        await page.waitForURL(/outcome=failed/);
        await page.locator("#rows").getByText("HTTP 500").first().waitFor();
        await user.open(`${endpointPath}/attempts`);
        const retried = page.locator("#rows tbody:has(details.earlier)").first();
        assert.equal(await retried.locator("tr.earlier:visible").count(), 0);
        await retried.locator("summary").click();
        assert.notEqual(await retried.locator("tr.earlier:visible").count(), 0);
        await user.checkPage("no-javascript-attempts");
        await page.getByRole("button", { name: "Español" }).click();
        await page.locator("html[lang=es]").waitFor();
        await page.getByRole("button", { name: "English" }).click();
        await page.locator("html[lang=en]").waitFor();
    });

    it("users can sort a long list and page through it", async () => {
        const path = await service.putWorkspace("many");
        for (let number = 10; number < 40; number += 1) {
            await service.api("POST", `${path}/endpoints`, { url: `https://hooks.example.com/${number}`, events: ["*"] });
        }
        const other = await User.create(shared.browser, service, { javaScriptEnabled: false });
        await other.open(await service.consoleUrl("many"));
        const first = () => other.page.locator(".rows tbody th").first().textContent();
        const follow = async (name) => {
            await other.page.getByRole("link", { name, exact: true }).click();
            return first();
        };
        assert.match(await first(), /\/10\D/);
        await follow("Webhook");
        assert.match(await follow("Webhook"), /\/39\D/);
        assert.match(await follow("Next"), /\/14\D/);
        assert.match(await follow("Previous"), /\/39\D/);
        await other.checkPage("no-javascript-sorted");
        await other.close();
    });

    it("users can delete a webhook and sign out", async () => {
        await user.open(`${endpointPath}/delete`);
        await page.getByRole("button", { name: "Delete" }).click();
        await waitForMessage("deleted");
        await page.getByRole("button", { name: "Sign out" }).click();
        await page.getByLabel("Token").waitFor();
    });

    it("users can change the behaviour of a demo receiver", async () => {
        await user.open("/console/demo");
        const slow = page.getByRole("group", { name: "Behaviour of receiver slow" });
        await slow.getByRole("button", { name: "Hanging" }).click();
        await waitForMessage("Receiver slow is now set to “Hanging”.");
        assert.equal(await slow.getByRole("button", { name: "Hanging" }).getAttribute("aria-pressed"), "true");
        await user.checkPage("no-javascript-demo");
    });
});

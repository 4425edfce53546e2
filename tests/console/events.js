// Tools for finding, selecting, resending and verifying events.
"use strict";

const assert = require("node:assert");
const { after, before, describe, it } = require("node:test");

const { User } = require("./rig/browser");
const { until } = require("./rig/process");
const { Receiver } = require("./rig/receiver");
const { Service } = require("./rig/service");

module.exports = (shared) => describe("events", { concurrency: false }, () => {
    let service, receiver, user, page, endpointPath;

    before(async () => {
        service = await Service.dev();
        receiver = await Receiver.start();
        const path = await service.putWorkspace("acme", { name: "Acme" });
        const { id } = await service.api("POST", `${path}/endpoints`, { url: receiver.url, events: ["*"] });
        await service.api("POST", `${path}/endpoints`, { url: "https://hooks.example.com/other", events: ["contact.created"] });
        endpointPath = `/console/workspaces/acme/endpoints/${id}`;
        const message = (event_id, source) => ({
            event_type: "message.sent", event_id, contact: { id: `c-${source}` }, channel: { source },
        });
        for (const [event_id, source] of [["m-1", "sms"], ["m-2", "whatsapp"], ["m-3", "sms"]]) {
            await service.publish("acme", message(event_id, source));
        }
        await until("the events to be delivered", () => receiver.requests.length === 3);
        user = await User.create(shared.browser, service);
        page = user.page;
    });
    after(async () => {
        await user?.close();
        await receiver?.stop();
        await service?.stop();
    });

    const search = async (query) => {
        await page.getByRole("search", { name: "Search" }).getByRole("searchbox").fill(query);
        await page.keyboard.press("Enter");
    };

    it("administrators can search for workspaces, webhooks and events", async () => {
        await user.open("/console/trouble");
        for (const [query, path] of [
            ["acme", "/console/workspaces/acme"],
            [endpointPath.split("/").at(-1), endpointPath],
            ["hooks.example.com/oth", /endpoints\/ep_/],
            ["m-2", "/console/workspaces/acme/events/m-2"],
        ]) {
            await search(query);
            await page.waitForURL((url) => (typeof path === "string" ? url.pathname === path : path.test(url.pathname)));
        }
        await search("unknown-name");
        await page.getByText("No results.").waitFor();
        await user.checkPage("search-no-results");
        await search("e");
        await page.getByRole("heading", { name: "Webhooks" }).waitFor();
        await user.checkPage("search");
    });

    it("users can filter attempts and share the URL of the result", async () => {
        await user.open(`${endpointPath}/attempts`);
        await page.locator("summary").filter({ hasText: "More filters" }).click();
        await page.getByLabel("Contact ID", { exact: true }).fill("c-whatsapp");
        await user.checkPage("attempts-filters");
        await page.getByRole("button", { name: "Filter" }).click();
        await page.waitForURL(/contact_id=c-whatsapp/);
        const events = () => page.locator("#rows tbody tr").evaluateAll((rows) => rows.map((row) => /m-\d/.exec(row.textContent)?.[0]));
        assert.deepEqual(await events(), ["m-2"]);
        await page.reload();
        assert.deepEqual(await events(), ["m-2"]);
        assert.equal(await page.getByLabel("Contact ID", { exact: true }).inputValue(), "c-whatsapp");
    });

    it("a row opens its event next to the list, with JSON in colour", async () => {
        const originalSize = page.viewportSize();
        await page.setViewportSize({ width: 1440, height: 900 });
        await user.open(`${endpointPath}/attempts`);
        await page.getByRole("link", { name: "Delivered 3" }).click();
        await page.waitForURL(/outcome=delivered/);
        // The link of the row covers its other cells.
        await page.getByRole("cell", { name: "c-whatsapp" }).click({ force: true });
        const panel = page.getByRole("complementary", { name: "Event" });
        await panel.getByText("m-2", { exact: true }).waitFor();
        assert.match(await page.locator("tr.open").textContent(), /m-2/);
        const colour = (selector) => panel.locator(selector).first().evaluate((element) => getComputedStyle(element).color);
        assert.equal(new Set([await colour(".json"), await colour(".json .key"), await colour(".json .string")]).size, 3);
        await user.checkPage("events-panel");
        await page.setViewportSize(originalSize);
    });

    it("a webhook receives only the events that match its condition", async () => {
        await user.open(`${endpointPath}/edit`);
        const condition = page.locator("details.condition").filter({ hasText: "message.sent" });
        await condition.locator("summary").click();
        await condition.getByLabel("Channel").fill("whatsapp");
        await condition.getByRole("button", { name: "Try on recent events" }).click();
        await condition.getByText("1 of the last 3 events would have been sent.").waitFor();
        await user.checkPage("condition");
        await condition.getByLabel("Other conditions").fill("{");
        await page.getByRole("button", { name: "Save" }).click();
        await condition.locator(".field-error").waitFor();
        await user.checkPage("condition-error");
        await condition.getByLabel("Other conditions").fill("");
        await page.getByRole("button", { name: "Save" }).click();
        await page.getByRole("status").filter({ hasText: "saved" }).waitFor();
        await service.publish("acme", { event_type: "message.sent", event_id: "m-4", channel: { source: "sms" } });
        await service.publish("acme", { event_type: "message.sent", event_id: "m-5", channel: { source: "whatsapp" } });
        await until("event m-5 to be delivered", () => receiver.deliveredIds().includes("m-5"));
        assert.ok(!receiver.deliveredIds().includes("m-4"));
        await user.open(`${endpointPath}/settings`);
        await page.getByText("whatsapp").first().waitFor();
        await user.checkPage("settings-condition");
    });

    it("users can resend stored events in their original order", async () => {
        const before = receiver.requests.length;
        await user.open(`${endpointPath}/attempts?outcome=delivered`);
        await user.checkPage("resend-form");
        await page.getByRole("button", { name: "Resend events" }).click();
        await page.getByRole("heading", { name: "Resend 4 events?" }).waitFor();
        await user.checkPage("resend-confirmation");
        await page.getByRole("button", { name: "Resend" }).click();
        await page.getByText("Resend finished: 4 of 4 delivered").waitFor();
        await user.checkPage("resend-done");
        await until("the events to be delivered again", () => receiver.requests.length === before + 4);
        assert.deepEqual(receiver.deliveredIds().slice(before), ["m-1", "m-2", "m-3", "m-5"]);
    });

    it("users can check the signature of a request", async () => {
        await user.open(`${endpointPath}/signatures`);
        const { headers, body } = receiver.requests[0];
        const signatureHeaders = Object.entries(headers).filter(([name]) => /^(x-)?webhook-/.test(name));
        const check = async (signedBody) => {
            await page.getByLabel("Headers").fill(signatureHeaders.map(([name, value]) => `${name}: ${value}`).join("\n"));
            await page.getByLabel("Body").fill(signedBody);
            await page.getByRole("button", { name: "Check", exact: true }).click();
        };
        await check(body.toString());
        await page.locator(".note.good").filter({ hasText: "webhook-signature" }).first().waitFor();
        await page.waitForLoadState();
        assert.equal(await page.locator(".note.good").count(), 2);
        await check(`${body}\n`);
        await page.locator(".note.bad").first().waitFor();
        await user.checkPage("signature-check");
    });
});

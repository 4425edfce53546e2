// Everything that customers can do in the console of their workspace.
"use strict";

const assert = require("node:assert");
const { after, before, describe, it } = require("node:test");

const { User } = require("./rig/browser");
const { until } = require("./rig/process");
const { Receiver } = require("./rig/receiver");
const { Service } = require("./rig/service");

const LANES = 8;
const HOSTILE = "<script>alert(1)</script><img src=x onerror=alert(2)>\u202e desrever \u2066\u200f👩‍👩‍👧 ' \" &amp; ]]>";

module.exports = (shared) => describe("workspace", { concurrency: false }, () => {
    let service, receiver, user, page, apiPath, endpointPath, endpoint;
    const publish = (event_id, contact, fields = {}) =>
        service.publish("acme", { event_type: "message.sent", event_id, contact: { id: contact }, ...fields });
    const droppedIds = async () => {
        const { data } = await service.api("GET", `${apiPath}/endpoints/${endpoint}/dropped`);
        return data.map(({ event_id }) => event_id);
    };
    const waitForMessage = (text) => page.getByRole("status").filter({ hasText: text }).waitFor();

    before(async () => {
        service = await Service.dev();
        receiver = await Receiver.start();
        apiPath = await service.putWorkspace("acme", { name: "Acme", notify: ["owner@acme.example"] });
        user = await User.create(shared.browser, service);
        page = user.page;
    });
    after(async () => {
        await user?.close();
        await receiver?.stop();
        await service?.stop();
    });

    it("a sign-in link can be used once", async () => {
        const link = await service.consoleUrl("acme");
        await user.open(link);
        assert.equal(new URL(page.url()).pathname, "/console/workspaces/acme", "the code does not stay in the URL");
        await page.getByRole("link", { name: "Connect" }).waitFor();
        await user.checkPage("connect");
        const other = await User.create(shared.browser, service);
        await other.open(link);
        await other.page.getByRole("alert").waitFor();
        await other.close();
    });

    it("users can add a webhook, and its URL is checked while they type", async () => {
        await page.getByRole("link", { name: "Connect" }).click();
        await page.getByRole("button", { name: "Save" }).click();
        await page.getByRole("alert").getByText("Fix 2 errors").waitFor();
        assert.equal(await page.evaluate(() => document.activeElement.role), "alert", "screen readers read the errors first");
        await user.checkPage("add-webhook-errors");
        await page.getByRole("link", { name: "Endpoint URL" }).click();
        const url = page.getByLabel("Endpoint URL");
        assert.ok(await url.evaluate((field) => field === document.activeElement));
        await url.pressSequentially("https://10.0.0.1/hook");
        await page.locator("#url-check .field-error").waitFor();
        await user.checkPage("add-webhook-url-error");
        await url.fill(receiver.url);
        await page.getByText("Valid URL").waitFor();
        const samples = page.locator("details.sample:visible");
        assert.equal(await samples.count(), 0);
        await page.getByRole("checkbox", { name: "New Comment" }).check();
        await samples.locator("summary").click();
        await samples.getByText("comment.created").last().waitFor();
        await user.checkPage("add-webhook-sample");
        await page.getByRole("radio", { name: "All events" }).check();
        assert.equal(await samples.count(), 9);
        await page.getByLabel("Description").fill("Our CRM");
        await page.getByText("Advanced settings").click();
        await page.getByLabel("Simultaneous deliveries").fill(String(LANES));
        await user.checkPage("add-webhook");
        await page.getByRole("button", { name: "Save" }).click();
        const secret = await page.locator("#secret").textContent();
        assert.match(secret, /^whsec_/);
        await user.checkPage("secret");
        await page.getByRole("link", { name: "Go to webhook" }).click();
        endpointPath = new URL(page.url()).pathname;
        endpoint = endpointPath.split("/").at(-1);
        await page.getByText("No attempts yet").waitFor();
        await user.checkPage("endpoint-new");
    });

    it("users can read how to verify signatures", async () => {
        const tabs = page.getByRole("navigation", { name: "Pages of this webhook" });
        await tabs.getByRole("link", { name: "Settings" }).click();
        await user.checkPage("settings");
        await page.getByRole("button", { name: "Show secret" }).click();
        assert.match(await page.locator("#secret").textContent(), /^whsec_/);
        await user.checkPage("secret-shown");
        await user.open(`${endpointPath}/signatures`);
        await page.getByText("WEBHOOK_SECRET").first().waitFor();
        await page.getByText("This signature covers only the body").waitFor({ state: "hidden" });
        await user.checkPage("signatures");
        await page.getByLabel("X-Webhook-Signature").check();
        await page.getByText("This signature covers only the body").waitFor();
        await user.open(endpointPath);
    });

    it("a delivery appears without reloading the page", async () => {
        await publish("first", "ana", { text: "hello" });
        await page.getByRole("rowheader", { name: "first" }).waitFor();
        await page.locator("#live table.rows").getByText("Delivered", { exact: true }).waitFor();
        await page.getByRole("heading", { name: "Events are being delivered" }).waitFor();
        await user.checkPage("endpoint");
    });

    it("users see the request and the response of an event, and can resend it", async () => {
        await page.getByRole("rowheader", { name: "first" }).getByRole("link").click();
        await page.getByText("thank you").waitFor();
        await page.locator("summary").filter({ hasText: /^Headers$/ }).click();
        await page.getByText("x-webhook-signature", { exact: false }).first().waitFor();
        await user.checkPage("event");
        await page.getByRole("button", { name: "Resend" }).click();
        await waitForMessage("Resending the event.");
        assert.equal(await page.evaluate(() => document.activeElement.id), "message", "screen readers read the result first");
        const resent = await until("the event to be resent", () => receiver.requests.find(({ headers }) => headers["x-webhook-resend"]));
        assert.deepEqual([resent.headers["webhook-id"], resent.headers["x-webhook-resend"]], ["first", "true"]);
    });

    it("hostile and large bodies are displayed safely", async () => {
        await publish("hostile", "<b>bea</b>", { text: HOSTILE });
        receiver.responseBody = HOSTILE;
        await publish("large", "carl", { text: "é👩‍👩‍👧<script>".repeat(9_200) });
        await until("both events to be delivered", () => receiver.deliveredIds().includes("hostile") && receiver.deliveredIds().includes("large"));
        page.on("dialog", (dialog) => user.problems.push(`dialog: ${dialog.message()}`));
        await user.open(`${endpointPath}/events/hostile`);
        await page.getByText("desrever").first().waitFor();
        await user.checkPage("event-hostile");
        await user.open(`${endpointPath}/events/large`);
        await page.getByRole("link", { name: "Download body" }).waitFor();
        await user.checkPage("event-large");
        receiver.responseBody = "thank you";
    });

    it("users see retries and the error quota until the webhook is disabled", async () => {
        await user.open(endpointPath);
        receiver.status = 500;
        // In each lane, the first event fails and the second one waits for it.
        for (const round of [1, 2]) {
            const contacts = Array.from({ length: 3 * LANES }, (_, contact) => contact);
            await Promise.all(contacts.map((contact) => publish(`c${contact}-${round}`, `contact-${contact}`)));
        }
        await page.getByText(/[1-9]\d* of 30 failures allowed/).waitFor();
        const lanes = page.locator("#live summary").filter({ hasText: "Events that will be retried" });
        await lanes.click();
        await page.getByText(/Lanes waiting for a retry: \d of \d/).waitFor();
        await page.getByText(/Lane \d · Event c\d+-1 · Attempt [234] (at .*|in progress) · \d+ later events? waiting/).first().waitFor();
        await user.checkPage("endpoint-failing");
        // The page does not change while a part of it is unfolded, has the focus or is under the pointer.
        await lanes.click();
        await page.getByRole("heading", { level: 1 }).click();
        await page.getByText("We disabled this webhook after too many failed deliveries").waitFor({ timeout: 60_000 });
        await page.locator("#head").getByText("Disabled automatically").waitFor();
        await page.getByText("HTTP 500").first().waitFor();
        assert.equal(await page.getByText("failures allowed").count(), 0);
        await page.getByText("Why it was disabled").click();
        await page.getByText("Failures at the same time count as one.").waitFor();
        await user.checkPage("endpoint-disabled");
    });

    it("users can enable a webhook that still fails, and queued events arrive in order", async () => {
        await page.locator("#live").getByRole("link", { name: "Enable" }).click();
        await page.getByLabel(/\d+ waiting events, in order/).check();
        await user.checkPage("enable");
        await page.getByRole("button", { name: "Enable" }).click();
        await waitForMessage("The first event failed: HTTP 500.");
        // Before taking the screenshot, because more failures would disable the webhook again.
        receiver.status = 200;
        await user.checkPage("enabled-still-failing");
        // A pointer that rests on a figure does not stop the page.
        await page.locator("#waiting").hover();
        await page.locator("#waiting").getByText("0", { exact: true }).waitFor();
        const delivered = receiver.deliveredIds().filter((id) => /^c\d+-\d$/.test(id));
        // Some events were dropped after their last attempt, before the webhook was disabled.
        assert.equal(new Set([...delivered, ...await droppedIds()]).size, 2 * 3 * LANES);
        for (let contact = 0; contact < 3 * LANES; contact += 1) {
            const [first, second] = [1, 2].map((round) => delivered.indexOf(`c${contact}-${round}`));
            assert.ok(second === -1 || second > first, `events of contact ${contact} are delivered in order`);
        }
    });

    it("users can send a test event", async () => {
        await user.open(endpointPath);
        await page.locator("#head .actions").getByRole("link", { name: "Test" }).click();
        await page.getByText("Edit the sample event").click();
        const body = page.getByLabel("Body");
        await page.getByLabel("Event type").selectOption({ label: "New Contact" });
        await until("the sample to load", async () => (await body.inputValue()).includes('"contact.created"'));
        await user.checkPage("test-form");
        await body.fill((await body.inputValue()).replace("{", '{ "mine": true,'));
        await page.getByRole("button", { name: "Send test event" }).click();
        await waitForMessage("Test event delivered");
        await user.checkPage("test-result");
        const { headers, body: sentBody } = receiver.requests.at(-1);
        assert.equal(headers["x-webhook-event"], "contact.created");
        assert.equal(JSON.parse(sentBody).mine, true);
    });

    it("users can rotate the secret", async () => {
        const findRequest = (id) => receiver.requests.find(({ headers }) => headers["webhook-id"] === id);
        await user.open(`${endpointPath}/signatures`);
        await page.locator("main section").getByRole("link", { name: "Rotate secret" }).click();
        await user.checkPage("rotate-secret");
        await page.getByLabel("72 hours").check();
        await page.getByRole("button", { name: "Rotate secret" }).click();
        await page.locator("#secret").waitFor();
        await user.checkPage("secret-rotated");
        await publish("signed-twice", "ana");
        const signedTwice = await until("event signed-twice to arrive", () => findRequest("signed-twice"));
        assert.equal(signedTwice.headers["webhook-signature"].split(" ").length, 2);
        await user.open(`${endpointPath}/signatures`);
        await page.getByRole("button", { name: "Finish rotation" }).click();
        await waitForMessage("Rotation finished");
        await publish("signed-once", "ana");
        const signedOnce = await until("event signed-once to arrive", () => findRequest("signed-once"));
        assert.equal(signedOnce.headers["webhook-signature"].split(" ").length, 1);
    });

    it("users can resend a dropped event", async () => {
        receiver.status = 503;
        await publish("dropped-1", "ana");
        await until("the event to be dropped", async () => (await droppedIds()).includes("dropped-1"));
        await user.open(`${endpointPath}/events/dropped-1`);
        await page.locator("details.attempt").evaluateAll((attempts) => attempts.forEach((attempt) => { attempt.open = true; }));
        assert.equal(await page.getByRole("heading", { name: "Response" }).count(), 4);
        await user.checkPage("event-attempts");
        receiver.status = 200;
        await user.open(`${endpointPath}/dropped`);
        await user.checkPage("dropped");
        await page.getByRole("row", { name: "dropped-1" }).getByRole("button", { name: "Resend" }).click();
        await waitForMessage("Resending");
        await until("the event to be delivered", () => receiver.deliveredIds().includes("dropped-1"));
    });

    it("users can filter attempts", async () => {
        await user.open(`${endpointPath}/attempts`);
        await page.locator(".views summary").click();
        await page.getByRole("link", { name: /^Failed attempts \d+$/ }).click();
        await page.waitForURL(/outcome=failed/);
        await page.locator("#rows").getByText("HTTP 503").first().waitFor();
        // For an event that was delivered later, the failed attempts are shown.
        for (const event of await page.locator("#rows tbody").all()) {
            assert.ok(await event.getByText(/^HTTP [45]/).locator("visible=true").count(), await event.textContent());
        }
        await page.locator("details.earlier").first().locator("summary").click();
        assert.equal(await page.locator("#rows tbody:has(details.earlier)").first().locator("tr.earlier:visible").count(), 0);
        await user.checkPage("attempts-filtered");
    });

    it("new attempts do not move the rows that users read", async () => {
        await user.open(`${endpointPath}/attempts`);
        const first = await page.locator("#rows tbody th").first().textContent();
        await publish("announced", "ana");
        await page.getByRole("link", { name: "1 new attempt" }).waitFor();
        assert.equal(await page.locator("#rows tbody th").first().textContent(), first);
        await page.getByRole("link", { name: "1 new attempt" }).click();
        await page.getByRole("rowheader", { name: "announced" }).waitFor();
        await page.locator("#filter-menu > summary").click();
        await page.getByRole("link", { name: "Live updates" }).click();
        await publish("live", "ana");
        await page.getByRole("rowheader", { name: "live" }).waitFor();
        await page.locator("#rows tbody tr").first().hover();
        await publish("deferred", "ana");
        await page.getByRole("link", { name: "1 new attempt" }).or(page.getByRole("link", { name: "2 new attempts" })).waitFor();
        assert.equal(await page.getByRole("rowheader", { name: "deferred" }).count(), 0, "rows do not move under the pointer");
        await page.mouse.move(0, 0);
        await page.getByRole("rowheader", { name: "deferred" }).waitFor();
    });

    it("an event opens next to the list of attempts if the window is wide enough", async () => {
        const [listPath, originalSize] = [`${endpointPath}/attempts`, page.viewportSize()];
        await page.setViewportSize({ width: 1280, height: 800 });
        await user.open(listPath);
        const link = page.locator("#rows tbody th a").first();
        const href = await link.getAttribute("href");
        const focused = () => page.evaluate(() => document.activeElement.getAttribute("href") ?? document.activeElement.id);
        await link.click();
        const panel = page.getByRole("complementary", { name: "Event" });
        await panel.getByRole("heading", { name: "Request" }).waitFor();
        const eventUrl = new URL(page.url());
        assert.deepEqual([eventUrl.pathname, eventUrl.searchParams.has("open"), await focused()], [listPath, true, "panel"]);
        await user.checkPage("event-panel");
        await page.keyboard.press("Escape");
        await panel.waitFor({ state: "hidden" });
        assert.deepEqual([page.url(), await focused()], [service.url + listPath, href], "the URL and the focus are restored");
        // The URL of the panel can be shared.
        await user.open(eventUrl.href);
        await panel.getByRole("heading", { name: "Request" }).waitFor();
        assert.ok(await link.isVisible());
        await panel.getByRole("button", { name: "Close" }).click();
        await panel.waitFor({ state: "hidden" });
        assert.deepEqual([page.url(), await focused()], [service.url + listPath, href]);
        await link.click();
        await panel.getByRole("button", { name: "Close" }).click();
        await panel.waitFor({ state: "hidden" });
        await page.goForward();
        await panel.getByRole("heading", { name: "Request" }).waitFor();
        await page.goBack();
        await panel.waitFor({ state: "hidden" });
        await page.setViewportSize(originalSize);
        await user.open(eventUrl.href);
        await panel.getByRole("link").click();
        await page.locator("main > #event").waitFor();
        await user.open(listPath);
        await link.click();
        await page.locator("main > #event").waitFor();
    });

    it("users can erase the data of a contact", async () => {
        await user.open("/console/workspaces/acme");
        await page.locator(".tabs summary").click();
        await page.getByRole("link", { name: "Erase contact data" }).click();
        await page.getByLabel("Contact ID").fill("ana");
        await user.checkPage("erase");
        await page.getByRole("button", { name: "Continue" }).click();
        await page.getByRole("heading", { name: "Erase the data of contact ana?" }).waitFor();
        await user.checkPage("erase-confirmation");
        await page.getByRole("button", { name: "Erase data" }).click();
        await waitForMessage("The contact's data was erased.");
        await user.checkPage("erase-done");
    });

    it("users can edit, disable, enable and delete a webhook", async () => {
        await user.open(`${endpointPath}/edit`);
        await page.getByLabel("Description").fill("Our <i>new</i> CRM");
        await user.checkPage("edit-webhook");
        await page.getByRole("button", { name: "Save" }).click();
        await waitForMessage("saved");
        await user.open("/console/workspaces/acme");
        await page.getByRole("link", { name: /^Our <i>new<\/i> CRM/ }).first().waitFor();
        await user.checkPage("webhooks");
        const menu = page.locator(".rows .menu > summary");
        await menu.click();
        await user.screenshot("webhooks-menu");
        await page.keyboard.press("Escape");
        await page.getByRole("link", { name: "Disable" }).waitFor({ state: "hidden" });
        await menu.click();
        await page.getByRole("link", { name: "Disable" }).click();
        await user.checkPage("disable");
        await page.getByRole("button", { name: "Disable" }).click();
        await waitForMessage("Webhook disabled");
        await page.getByRole("link", { name: "Enable" }).click();
        await page.getByRole("button", { name: "Enable" }).click();
        await waitForMessage("Webhook enabled");
        assert.equal(new URL(page.url()).pathname, endpointPath);
        await user.open("/console/workspaces/acme");
        await menu.click();
        await page.getByRole("link", { name: "Delete" }).click();
        await user.checkPage("delete-webhook");
        await page.getByRole("button", { name: "Delete" }).click();
        await waitForMessage("deleted");
        await page.getByRole("link", { name: "Connect" }).waitFor();
    });
});

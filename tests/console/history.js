// The archive, as a customer uses it: an event of eight days ago is found by its id, and its day is sent again.
"use strict";

const assert = require("node:assert");
const fs = require("node:fs");
const os = require("node:os");
const path = require("node:path");
const { after, before, describe, it } = require("node:test");
const { pathToFileURL } = require("node:url");

const { User } = require("./rig/browser");
const { Clock } = require("./rig/clock");
const { until } = require("./rig/process");
const { Receiver } = require("./rig/receiver");
const { Service } = require("./rig/service");

const EVENTS = 120;

module.exports = (shared) => describe("history", { concurrency: false }, () => {
    let folder, service, receiver, user, page, endpointPath, day;

    const deliver = async (ids) => {
        for (const id of ids) await service.publish("acme", { event_type: "message.sent", event_id: id, text: `Order ${id} has shipped` });
        await until("the events to arrive", () => receiver.deliveredIds().includes(ids.at(-1)));
    };
    const ofTheDay = Array.from({ length: EVENTS }, (_, number) => `evt-${number}`);

    before(async () => {
        folder = fs.mkdtempSync(path.join(os.tmpdir(), "recadero-console-history-"));
        const clock = new Clock(folder);
        clock.setDaysAgo(9);
        service = await Service.serve({
            RECADERO_ARCHIVE_URL: pathToFileURL(path.join(folder, "archive")).href,
            RECADERO_ARCHIVE_INTERVAL: "1s",
            RECADERO_RETRY_DELAYS: "1s",
            // Nothing expires for an hour after a jump of the clock, so these limits make Redis forget.
            RECADERO_LOG_ATTEMPTS: "1",
            RECADERO_LOG_EVENTS: "0",
            RECADERO_LOG_PAYLOADS: "0",
            ...clock.variables,
        }, clock.variables);
        receiver = await Receiver.start();
        const workspace = await service.putWorkspace("acme", { name: "Acme" });
        const { id } = await service.api("POST", `${workspace}/endpoints`, { url: receiver.url, events: ["*"] });
        endpointPath = `/console/workspaces/acme/endpoints/${id}`;
        const newest = async () => service.api("GET", `${workspace}/endpoints/${id}/attempts?limit=1`);
        const archived = (event) => until("the records to be archived", async () => {
            const { data, reach } = await newest();
            return data[0]?.event_id === event && reach.archive.until > data[0].at && data[0].at;
        });

        await deliver(["the-day-before"]);
        await archived("the-day-before");
        clock.setDaysAgo(8);
        receiver.status = 422;
        const sending = deliver(ofTheDay);
        await until("a failure", () => receiver.requests.some(({ status }) => status === 422));
        receiver.status = 200;
        await sending;
        const at = new Date(await archived(ofTheDay.at(-1)));
        // It is about noon in the customer's time zone, so no event falls on another day.
        const hoursEast = 12 - at.getUTCHours();
        day = at.toISOString().slice(0, 10);
        clock.setDaysAgo(0);
        await deliver(["today"]);

        user = await User.create(shared.browser, service, { timezoneId: `Etc/GMT${hoursEast > 0 ? "-" : "+"}${Math.abs(hoursEast)}` });
        page = user.page;
        await user.open(await service.consoleUrl("acme"));
        await user.open(`${endpointPath}/attempts`);
    });
    after(async () => {
        await user?.close();
        await receiver?.stop();
        await service?.stop();
        fs.rmSync(folder, { recursive: true, force: true });
    });

    it("users find an event of eight days ago by its id, with its payload and attempts", async () => {
        await user.checkPage("history-today");
        await page.locator("#filter-menu > summary").click();
        await page.getByLabel("Event ID", { exact: true }).fill("evt-0");
        await page.getByRole("button", { name: "Filter" }).click();
        await page.waitForURL(/event_id=evt-0/);
        await user.checkPage("history-found");
        await page.locator("#rows tbody th a").first().click();
        await page.getByText("Order evt-0 has shipped").first().waitFor();
        await page.getByText("HTTP 422").locator("visible=true").first().waitFor();
        await user.checkPage("history-event");
    });

    it("users resend that day, and the receiver has it all in order", async () => {
        await user.open(`${endpointPath}/attempts`);
        await page.locator("#period-menu > summary").click();
        await page.getByLabel(/^Day/).fill(day);
        await page.getByRole("button", { name: "Filter" }).click();
        await page.getByText(`${EVENTS} events`).waitFor();
        await user.checkPage("history-day");
        receiver.requests.length = 0;
        await page.getByRole("button", { name: "Resend events" }).click();
        await page.getByRole("heading", { name: `Resend ${EVENTS} events?` }).waitFor();
        await page.getByRole("button", { name: "Resend", exact: true }).click();
        await until("the day to arrive", () => receiver.requests.length >= EVENTS);
        // With so short a log, the page cannot say that all were delivered.
        await page.getByText(new RegExp(`Resend finished: \\d+ of ${EVENTS} delivered`)).waitFor();
        await page.getByText(/Remaining: 0 · Failed: 0 · Result not recorded: \d+/).waitFor();
        await user.checkPage("history-resent");
        assert.deepEqual(receiver.deliveredIds(), ofTheDay);
        const numbers = receiver.requests.map(({ headers }) => Number(headers["x-webhook-original-sequence"]));
        assert.deepEqual(numbers, ofTheDay.map((_, number) => number + 2));
    });
});

// A customer repairs a webhook while events keep arriving: from the e-mail to an empty backlog in four clicks.
"use strict";

const assert = require("node:assert");
const { after, before, describe, it } = require("node:test");
const { setTimeout: sleep } = require("node:timers/promises");

const { User } = require("./rig/browser");
const { Mailbox } = require("./rig/mailbox");
const { until } = require("./rig/process");
const { Receiver } = require("./rig/receiver");
const { Service } = require("./rig/service");

const WORDS = {
    en: { mail: /^Webhook disabled/, wrong: "What went wrong", test: "Test", works: "Test event delivered", enable: "Enable" },
    es: { mail: /^Webhook deshabilitado/, wrong: "Qué ha fallado", test: "Probar", works: "de prueba entregado", enable: "Habilitar" },
};
const EVENTS_AT_FIRST = 120;

module.exports = (shared) => describe("a repair", { concurrency: false }, () => {
    let mailbox, service;

    before(async () => {
        mailbox = await Mailbox.start();
        service = await Service.serve({
            RECADERO_RETRY_DELAYS: "100ms,100ms,100ms",
            RECADERO_SMTP_URL: mailbox.url,
            RECADERO_MAIL_FROM: "webhooks@platform.example",
        });
    });
    after(async () => {
        await service?.stop();
        await mailbox?.stop();
    });

    /** A workspace with a webhook, and its owner, who is signed in. */
    async function customer(test, id, options) {
        const receiver = await Receiver.start();
        const user = await User.create(shared.browser, service, options);
        test.after(() => Promise.all([user.close(), receiver.stop()]));
        const workspace = await service.putWorkspace(id, { locale: options.locale, notify: [`owner@${id}.example`] });
        const endpoint = await service.api("POST", `${workspace}/endpoints`, { url: receiver.url, description: "CRM", events: ["*"] });
        await user.open(await service.consoleUrl(id));
        const published = [];
        const publish = async () => published.push(await service.publish(id, { event_type: "message.received" }));
        return { receiver, user, page: user.page, path: `/console/workspaces/${id}/endpoints/${endpoint.id}`, published, publish };
    }

    for (const [locale, words] of Object.entries(WORDS)) for (const width of [375, 1280]) {
        it(`takes four clicks from the e-mail (${locale}, ${width} px)`, async (test) => {
            const id = `repair-${locale}-${width}`;
            const { receiver, user, page, path, published, publish } = await customer(test, id, { locale, viewport: { width, height: 800 } });
            Object.assign(receiver, { status: 503, responseBody: "Service Unavailable" });
            while (published.length < EVENTS_AT_FIRST) await publish();
            let hasTraffic = true;
            const traffic = (async () => { while (hasTraffic) await Promise.all([publish(), sleep(1000)]); })();
            test.after(() => { hasTraffic = false; return traffic; });
            const mail = await until("the e-mail", async () => (await mailbox.read(`owner@${id}.example`)).find(({ subject }) => words.mail.test(subject)));
            await page.goto("about:blank");
            await page.setContent(mail.html);
            await user.screenshot(`${id}-1-mail`);
            Object.assign(receiver, { status: 200, delayMs: 20 });

            await page.locator(`a[href*="${path}"]`).first().click();
            await page.getByRole("heading", { name: words.wrong }).waitFor();
            await user.checkPage(`${id}-2-disabled`);
            await page.getByRole("button", { name: words.test }).click();
            await page.locator(".repair").getByText(words.works).waitFor();
            await user.checkPage(`${id}-3-tested`);
            await page.getByRole("link", { name: words.enable }).click();
            await page.waitForURL(/enable$/);
            await user.checkPage(`${id}-4-enable`);
            await page.getByRole("button", { name: words.enable }).click();

            const waiting = async () => Number(await page.locator("#live #waiting > dd").first().textContent());
            const atFirst = await waiting();
            await user.screenshot(`${id}-5-backlog`);
            await until("the backlog to shrink on the page", async () => await waiting() < atFirst);
            hasTraffic = false;
            await traffic;
            await until("all events", () => receiver.deliveredIds().length > published.length);
            assert.deepEqual(receiver.deliveredIds().slice(1), published);
            await page.locator("#delivered").getByText(String(published.length), { exact: true }).waitFor();
            assert.equal(await waiting(), 0);
            const charted = await page.locator("[aria-labelledby=attempts-chart] td:first-of-type").allTextContents();
            assert.equal(charted.reduce((sum, count) => sum + Number(count), 0), published.length, "tile and chart agree");
            await user.checkPage(`${id}-6-done`);
        });
    }

    it("accepts a receiver that answers 204, and resends what was dropped", async (test) => {
        const { receiver, user, page, path, publish } = await customer(test, "no-content", { viewport: { width: 375, height: 800 } });
        receiver.status = 204;
        await publish();
        await user.open(path);
        await page.getByRole("heading", { name: "The last event could not be delivered" }).waitFor();
        assert.deepEqual(await page.locator(".event-list tbody tr:not(.earlier) .result > span").allTextContents(), ["Dropped", "HTTP 204"]);
        await user.checkPage("repair-204");
        await page.getByRole("button", { name: "Count 204 as delivered" }).click();
        await page.getByText("From now on, 204 counts").waitFor();
        await page.getByRole("button", { name: "Resend 1 event" }).click();
        await page.locator("#period time").nth(1).waitFor();
        await user.checkPage("repair-204-resend");
        await page.getByRole("button", { name: "Resend" }).click();
        await page.getByRole("cell", { name: /Delivered HTTP 204/ }).waitFor();
    });

    it("keeps the search usable on a phone while attempts arrive", async (test) => {
        const { receiver, user, page, path, publish } = await customer(test, "phone", { locale: "es", viewport: { width: 375, height: 800 } });
        await publish();
        await publish();
        await until("two events", () => receiver.requests.length === 2);
        await user.open(`${path}/attempts`);
        await publish();
        await page.locator("#new a").waitFor();
        assert.ok((await page.locator("#query").boundingBox()).width >= 150);
        await user.checkPage("repair-events-375");
    });

    it("converts each end of a period in which the clocks change", async (test) => {
        const { user, page, path } = await customer(test, "madrid", { timezoneId: "Europe/Madrid" });
        /** Returns the first and the last second that the list's button would resend. */
        async function periodOf(fields) {
            await user.open(`${path}/attempts?event_type=message.received`);
            await page.locator("#period-menu > summary").click();
            for (const [name, value] of Object.entries(fields)) await page.locator(`#${name}`).fill(value);
            await page.getByRole("button", { name: "Filter" }).click();
            await page.waitForURL(/since=/);
            return Promise.all(["since", "until"].map((name) => page.locator(`.send-again [name=${name}]`).inputValue()));
        }
        assert.deepEqual(await periodOf({ since: "2026-10-24T10:00", until: "2026-10-25T18:00" }), ["2026-10-24T08:00:00.000Z", "2026-10-25T16:59:59.000Z"]);
        assert.deepEqual(await periodOf({ day: "2026-10-25" }), ["2026-10-24T22:00:00.000Z", "2026-10-25T22:59:59.000Z"]);

        await page.locator("#period-menu > summary").click();
        await page.getByRole("link", { name: "Last week" }).click();
        await page.waitForURL(({ searchParams }) => !searchParams.has("day") && searchParams.get("event_type") === "message.received");
        const since = new Date(await page.locator(".send-again [name=since]").inputValue());
        assert.equal(Math.round((Date.now() - since) / 3_600_000), 7 * 24);
    });
});

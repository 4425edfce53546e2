// An owner is warned of a backlog that fills up, is told of the loss, and learns whether the webhook catches up.
"use strict";

const assert = require("node:assert");
const { after, before, describe, it } = require("node:test");
const { setTimeout: sleep } = require("node:timers/promises");

const { User } = require("./rig/browser");
const { Mailbox } = require("./rig/mailbox");
const { until } = require("./rig/process");
const { Receiver } = require("./rig/receiver");
const { Service } = require("./rig/service");

// A limit below 100 is exact.
const LIMIT = 98;
const LOST = 5;

const WORDS = {
    en: { filling: "filling up", missing: "missing events", shrinks: "will be empty in", grows: "Turn on batches", link: "Speed up" },
    es: { filling: "se está llenando", missing: "con eventos", shrinks: "se vaciará en", grows: "Activa los lotes", link: "Acelerar" },
};

module.exports = (shared) => describe("backlog", { concurrency: 2 }, () => {
    let mailbox, service, receiver;

    before(async () => {
        mailbox = await Mailbox.start();
        service = await Service.serve({
            RECADERO_SMTP_URL: mailbox.url,
            RECADERO_MAIL_FROM: "webhooks@platform.example",
            RECADERO_BACKLOG_MAX_EVENTS: String(LIMIT),
            RECADERO_DROPPED_MAX_EVENTS: "0",
        });
        receiver = await Receiver.start();
        receiver.delayMs = 1000;
    });
    after(async () => {
        await receiver?.stop();
        await service?.stop();
        await mailbox?.stop();
    });

    for (const [language, words] of Object.entries(WORDS)) {
        it(`the owner hears of a backlog before it loses events, and sees whether it shrinks (${language})`, async (test) => {
            const address = `${language}@customer.example`;
            const endpoints = `${await service.putWorkspace(language, { locale: language, notify: [address] })}/endpoints`;
            const path = `${endpoints}/${(await service.api("POST", endpoints, { url: receiver.url, events: ["*"] })).id}`;
            const mails = async (subject) => (await mailbox.read(address)).filter((mail) => mail.subject.includes(subject));
            const publish = async (count) => {
                for (let n = 0; n < count; n++) await service.publish(language, { event_type: "message.sent" });
            };
            await service.api("POST", `${path}/disable`);
            await publish(LIMIT / 2);
            await until("the warning", async () => (await mails(words.filling)).length > 0);
            await publish(LIMIT / 2 + LOST);
            await until("the notice of the loss", async () => (await mails(words.missing)).length > 0);
            await until("all losses", async () => (await service.api("GET", path)).lost.events === LOST);

            const user = await User.create(shared.browser, service, { locale: language, viewport: { width: 375, height: 800 } });
            test.after(() => user.close());
            const { page } = user;
            await user.open(await service.consoleUrl(language));
            await user.checkPage(`backlog-list-${language}`);
            assert.equal((await mails(words.missing)).length, 1);
            await service.api("POST", `${path}/enable`);
            await user.open(path.replace("/v1", "/console"));
            assert.equal(await page.locator("#lost dd").textContent(), String(LOST));
            await page.getByText(words.shrinks).waitFor();
            await user.checkPage(`backlog-shrinks-${language}`);

            let isPublishing = true;
            const publisher = (async () => {
                while (isPublishing) await Promise.all([publish(3), sleep(500)]);
            })();
            try {
                await page.getByText(words.grows).waitFor();
                await user.checkPage(`backlog-grows-${language}`);
                await page.getByRole("link", { name: words.link }).click();
                await page.locator("#batches").waitFor();
            } finally {
                isPublishing = false;
                await publisher;
            }
            assert.equal((await mails(words.filling)).length, 1);
        });
    }
});

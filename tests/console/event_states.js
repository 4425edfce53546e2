// The pages of a held, a recovered and a lost event tell what became of it, in both languages.
"use strict";

const assert = require("node:assert");
const fs = require("node:fs");
const os = require("node:os");
const path = require("node:path");
const { after, before, describe, it } = require("node:test");
const { pathToFileURL } = require("node:url");

const { User } = require("./rig/browser");
const { until } = require("./rig/process");
const { Receiver } = require("./rig/receiver");
const { Service } = require("./rig/service");

const WORDS = {
    en: {
        held: "Held: webhook disabled", tried: "Automatic try", skip: "Skip and enable", resend: "Resend",
        dropped: "Dropped", delivered: "Delivered", full: "Dropped is full",
    },
    es: {
        held: "Retenido: webhook deshabilitado", tried: "Intento automático", skip: "Omitir y habilitar", resend: "Reenviar",
        dropped: "Descartado", delivered: "Entregado", full: "está llena",
    },
};

module.exports = (shared) => describe("event states", { concurrency: false }, () => {
    let folder, service, receiver;

    before(async () => {
        folder = fs.mkdtempSync(path.join(os.tmpdir(), "recadero-console-states-"));
        service = await Service.serve({
            RECADERO_ARCHIVE_URL: pathToFileURL(path.join(folder, "archive")).href,
            RECADERO_PRESET: "general",
            RECADERO_RETRY_DELAYS: "10ms,10ms,10ms",
            RECADERO_RECOVERY: "1s,1h",
            // Events may wait longer than the archive keeps them, so the backlog stays in Redis and drops at its limit.
            RECADERO_ARCHIVE_RETENTION: "2d",
            RECADERO_BACKLOG_MAX_EVENTS: "2",
            RECADERO_DROPPED_MAX_EVENTS: "1",
        });
        receiver = await Receiver.start();
    });
    after(async () => {
        await receiver?.stop();
        await service?.stop();
        fs.rmSync(folder, { recursive: true, force: true });
    });

    for (const [language, words] of Object.entries(WORDS)) {
        it(`a held event is skipped and recovered, and a lost one is dropped (${language})`, async () => {
            const endpoints = `${await service.putWorkspace(language, { locale: language })}/endpoints`;
            const { id } = await service.api("POST", endpoints, { url: receiver.url, events: ["*"] });
            const endpoint = () => service.api("GET", `${endpoints}/${id}`);
            const state = async (event) => (await service.api("GET", `${endpoints}/${id}/events/${event}`)).state;
            const publish = (event_id) => service.publish(language, { event_type: "order.paid", event_id });
            receiver.status = 422;
            await publish("held");
            await until("an automatic try", async () => (await endpoint()).last_attempt?.consequence === "automatic_try");
            for (const event of ["lost", "dropped", "waiting"]) await publish(event);
            await until("two drops", async () => await state("dropped") === "dropped");

            const user = await User.create(shared.browser, service, { locale: language });
            const { page } = user;
            const expect = async (event, label, name) => {
                await user.open(`/console/workspaces/${language}/endpoints/${id}/events/${event}`);
                assert.equal(await page.locator("h1 .state").textContent(), label);
                await user.checkPage(`event-${name}-${language}`);
            };
            await user.open(await service.consoleUrl(language));
            await expect("lost", words.dropped, "lost");
            await expect("held", words.held, "held");
            await page.getByText(words.tried).waitFor();

            receiver.status = 200;
            await page.getByRole("link", { name: words.skip }).click();
            await page.getByText(words.full).waitFor();
            await user.checkPage(`event-skip-${language}`);
            await page.getByRole("button", { name: words.skip }).click();
            await until("the event behind it", async () => await state("waiting") === "delivered");
            await expect("held", words.dropped, "skipped");
            await page.getByRole("button", { name: words.resend }).click();
            await until("its copy", async () => await state("held") === "delivered");
            await expect("held", words.delivered, "recovered");
            await user.close();
        });
    }
});

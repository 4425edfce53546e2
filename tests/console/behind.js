// An owner finds a webhook that is behind in the list, and follows the console's advice.
"use strict";

const assert = require("node:assert");
const { after, before, describe, it } = require("node:test");

const { User } = require("./rig/browser");
const { until } = require("./rig/process");
const { Receiver } = require("./rig/receiver");
const { Service } = require("./rig/service");

/** Sent one by one, these take five minutes. */
const EVENTS = 300;
const ROUND_TRIP_MS = 1000;

const WORDS = {
    en: {
        behind: "Behind", link: "Speed up deliveries", lanes: "16 at a time", parallel: "Send in parallel",
        fewer: "Choose events", time: "Sending them takes about", undo: "Send fewer at a time",
    },
    es: {
        behind: "Atrasado", link: "Acelerar las entregas", lanes: "16 a la vez", parallel: "Enviar en paralelo",
        fewer: "Elegir los eventos", time: "Enviarlos llevará", undo: "Enviar menos a la vez",
    },
};

module.exports = (shared) => describe("behind", { concurrency: 2 }, () => {
    let service, receiver, channel;

    before(async () => {
        service = await Service.empty();
        receiver = await Receiver.start();
        receiver.delayMs = ROUND_TRIP_MS;
        channel = await Receiver.start();
        channel.status = 429;
    });
    after(async () => {
        await receiver?.stop();
        await channel?.stop();
        await service?.stop();
    });

    for (const [language, words] of Object.entries(WORDS)) {
        it(`a slow server and a busy channel each get the remedy that they can use (${language})`, async (test) => {
            const endpoints = `${await service.putWorkspace(language, { locale: language })}/endpoints`;
            const create = async (fields) => `${endpoints}/${(await service.api("POST", endpoints, { events: ["*"], ...fields })).id}`;
            const server = await create({ url: receiver.url, description: "CRM" });
            const chat = await create({ url: channel.url, description: "Slack", format: "slack" });
            for (let id = 1; id <= EVENTS; id++) await service.publish(language, { event_type: "message.sent", contact: { id } });
            const isOld = async () => Date.now() - Date.parse((await service.api("GET", chat)).backlog.oldest_at) > 61_000;
            await until("a minute of waiting", isOld, 90_000);

            const viewport = { width: language === "es" ? 375 : 1280, height: 800 };
            const user = await User.create(shared.browser, service, { locale: language, viewport });
            test.after(() => user.close());
            const { page } = user;
            await user.open(await service.consoleUrl(language));
            assert.deepEqual(await page.locator("td .state").allTextContents(), [words.behind, words.behind]);
            await user.checkPage(`behind-list-${language}`);

            await page.getByRole("link", { name: "CRM" }).first().click();
            await user.checkPage(`behind-server-${language}`);
            await page.getByRole("link", { name: words.link }).click();
            await page.getByLabel(words.lanes).check();
            await user.checkPage(`behind-server-remedies-${language}`);
            await page.getByRole("button", { name: words.parallel }).click();
            await until("the new lanes", async () => (await service.api("GET", server)).lanes === 16);
            await page.getByRole("link", { name: words.undo }).click();
            await page.getByRole("button", { name: words.undo }).click();
            await until("the lanes to be taken back", async () => (await service.api("GET", server)).lanes === 1);

            await user.open(chat.replace("/v1", "/console"));
            await user.checkPage(`behind-channel-${language}`);
            await page.getByRole("link", { name: words.link }).click();
            await page.getByRole("link", { name: words.fewer }).waitFor();
            assert.equal(await page.locator("main section").count(), 1);
            await user.checkPage(`behind-channel-remedies-${language}`);

            await service.api("POST", `${chat}/disable`);
            await user.open(`${chat.replace("/v1", "/console")}/enable`);
            await page.getByText(words.time).waitFor();
            await user.checkPage(`behind-enable-${language}`);
        });
    }
});

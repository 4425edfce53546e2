// On Redis with an archive, an owner finds a person among namesakes, resends an event, and erases the person's data.
"use strict";

const assert = require("node:assert");
const fs = require("node:fs");
const os = require("node:os");
const path = require("node:path");
const { after, before, describe, it } = require("node:test");
const { pathToFileURL } = require("node:url");

const { User } = require("../rig/browser");
const { until } = require("../rig/process");
const { Receiver } = require("../rig/receiver");
const { Service } = require("../rig/service");

/** More than a page of events, and more than Redis keeps the payloads of. */
const NAMESAKES = 110;
const PEOPLE = [
    { id: 7, firstName: "Ana", lastName: "Tan", phone: "+34600110001", email: "ana.tan@customer.example" },
    { id: 8, firstName: "小明", lastName: "王", phone: "+447911123456" },
];
const WORDS = {
    en: {
        field: "Name, phone, text or ID", mentions: "Other events with these words", more: "More events with these words",
        resend: "Resend", start: "Erase this contact's data", question: "Erase the data of Ana Tan?", erase: "Erase data",
        erased: "The contact's data was erased.", history: "Events in the history", id: "Contact ID",
        noEvents: "No event has this ID.", noMatch: "Nothing matched", audited: ["Contact data erased", "Erasure found no data"],
    },
    es: {
        field: "Nombre, teléfono, texto o ID", mentions: "Otros eventos con estas palabras", more: "Más eventos con estas palabras",
        resend: "Reenviar", start: "Eliminar los datos de este contacto", question: "¿Eliminar los datos de Ana Tan?",
        erase: "Eliminar datos", erased: "Se han eliminado los datos del contacto.", history: "Eventos del historial",
        id: "ID del contacto", noEvents: "Ningún evento tiene este ID.", noMatch: "Nada coincide",
        audited: ["Datos de un contacto borrados", "Eliminación sin datos coincidentes"],
    },
};
const WINDOWS = { en: { width: 1200, height: 800 }, es: { width: 390, height: 800 } };

module.exports = (shared) => describe("people", { concurrency: false }, () => {
    let folder, service, receiver;

    before(async () => {
        folder = fs.mkdtempSync(path.join(os.tmpdir(), "recadero-console-people-"));
        service = await Service.serve({
            RECADERO_ARCHIVE_URL: pathToFileURL(path.join(folder, "archive")).href,
            RECADERO_ARCHIVE_INTERVAL: "1s",
        });
        receiver = await Receiver.start();
        for (const workspace of Object.keys(WORDS)) {
            await service.api("POST", `${await service.putWorkspace(workspace)}/endpoints`, { url: receiver.url, events: ["*"] });
            const publish = (id, contact) =>
                service.publish(workspace, { event_type: "message.received", event_id: `${workspace}-${id}`, contact });
            for (const contact of PEOPLE) for (const number of [1, 2, 3]) await publish(`${contact.id}-${number}`, contact);
            const assignee = { firstName: "Bo", lastName: "Tan" };
            for (let id = 100; id < 100 + NAMESAKES; id++) await publish(id, { id, firstName: "Ana", lastName: "Lim", assignee });
            await until("the events to arrive", () => receiver.deliveredIds().includes(`${workspace}-${99 + NAMESAKES}`));
        }
    });
    after(async () => {
        await receiver?.stop();
        await service?.stop();
        fs.rmSync(folder, { recursive: true, force: true });
    });

    for (const [language, words] of Object.entries(WORDS)) {
        const workspace = `/console/workspaces/${language}`;
        const eventsOf = (contact) => [3, 2, 1].map((number) => `${language}-${contact}-${number}`);

        async function signIn(test) {
            const user = await User.create(shared.browser, service, { locale: language, viewport: WINDOWS[language] });
            test.after(() => user.close());
            await user.open(await service.consoleUrl(language));
            const { page } = user;
            const enter = async (label, text) => {
                await page.getByLabel(label).fill(text);
                await Promise.all([page.waitForEvent("load"), page.getByLabel(label).press("Enter")]);
            };
            /** Returns the ids of the events, in the order of the page, when the search has ended. */
            const search = async (text) => {
                await user.open(`${workspace}/events`);
                await enter(words.field, text);
                await page.locator("#searching [hx-get]").waitFor({ state: "detached" });
                return page.locator(".found tbody code").allTextContents();
            };
            return { user, page, enter, search };
        }

        it(`a search finds the person that was meant, and the event can be resent (${language})`, async (test) => {
            const { user, page, search } = await signIn(test);
            const found = await search("Ana Tan");
            assert.deepEqual(found.slice(0, 4), [...eventsOf(7), `${language}-${99 + NAMESAKES}`]);
            await page.getByRole("heading", { name: words.mentions }).waitFor();
            await user.checkPage(`people-found-${language}`);
            await Promise.all([page.waitForEvent("load"), page.getByRole("link", { name: words.more }).click()]);
            assert.equal(await page.locator(".found tbody code").first().textContent(), `${language}-${99 + NAMESAKES - 25}`);

            for (const [text, contact] of [['"Ana Tan"', 7], ["600.11.00.01", 7], ["+44 (0)7911 123456", 8], ["王小明", 8]]) {
                assert.deepEqual(await search(text), eventsOf(contact), text);
            }
            await page.locator(".found tbody a").first().click();
            const resend = page.getByRole("button", { name: words.resend });
            await resend.waitFor();
            await user.checkPage(`people-event-${language}`);
            receiver.requests.length = 0;
            await resend.click();
            await until("the event to arrive again", () => receiver.requests.length > 0);
            assert.deepEqual(receiver.deliveredIds(), [eventsOf(8)[0]]);
        });

        it(`an erasure says whom it erases, and what it did (${language})`, async (test) => {
            const { user, page, enter, search } = await signIn(test);
            await search("600 11 00 01");
            await page.locator(".found tbody a").first().click();
            await page.getByRole("link", { name: words.start }).click();
            await page.getByRole("heading", { name: words.question }).waitFor();
            await page.getByText(PEOPLE[0].phone).waitFor();
            await user.checkPage(`people-question-${language}`);
            await page.getByRole("button", { name: words.erase }).click();
            await page.getByText(words.erased).waitFor();
            assert.equal(await page.locator(`dt:text-is("${words.history}") + dd`).textContent(), "3");
            await page.getByText("Ana Tan").waitFor();
            await user.checkPage(`people-receipt-${language}`);
            assert.deepEqual(await search('"Ana Tan"'), []);

            await user.open(`${workspace}/erase`);
            await user.checkPage(`people-form-${language}`);
            await enter(words.id, "Ana Lim");
            await page.getByText(words.noEvents).waitFor();
            await user.checkPage(`people-nobody-${language}`);
            await page.getByRole("button", { name: words.erase }).click();
            await page.getByText(words.noMatch).waitFor();
            await user.open(`${workspace}/audit?action=contact_erased`);
            assert.deepEqual(await page.locator("tbody th").allTextContents(), words.audited.toReversed());
            assert.doesNotMatch(await page.locator("main").innerText(), /Ana/);
            await user.checkPage(`people-audit-${language}`);
        });
    }
});

// The README's service, as an owner uses it: an order is found by its number, and a customer's events are sent again.
"use strict";

const assert = require("node:assert");
const { after, before, describe, it } = require("node:test");

const { User } = require("./rig/browser");
const { until } = require("./rig/process");
const { Receiver } = require("./rig/receiver");
const { Service } = require("./rig/service");

/** More events than the store keeps the payloads of. */
const ORDERS = 70;
const WORDS = {
    en: {
        field: "text in the body", searched: "We searched the stored bodies", delivered: "Delivered", type: "Event type",
        none: "No event was found.", more: "More filters", subject: "Subject ID", again: "Resend events", confirm: "Resend",
        question: "Resend 2 events?", done: "Resend finished: 2 of 2 delivered", back: "Go back", noMatch: "Nothing matched",
    },
    es: {
        field: "texto del cuerpo", searched: "Hemos buscado palabras completas", delivered: "Entregado", type: "Tipo de evento",
        none: "No se ha encontrado ningún evento.", more: "Más filtros", subject: "ID del sujeto", again: "Reenviar eventos",
        confirm: "Reenviar", question: "¿Reenviar 2 eventos?", done: "Reenvío terminado. Entregados: 2 de 2",
        back: "Volver", noMatch: "Nada coincide",
    },
};
const WINDOWS = { en: { width: 1200, height: 800 }, es: { width: 390, height: 800 } };

module.exports = (shared) => describe("orders", { concurrency: false }, () => {
    let service, receiver, endpointPath, order;

    before(async () => {
        service = await Service.empty();
        receiver = await Receiver.start();
        const { id } = await service.api("POST", "/v1/workspaces/acme/endpoints", { url: receiver.url, events: ["*"] });
        endpointPath = `/console/workspaces/acme/endpoints/${id}`;
        order = await service.publish("acme", { event_type: "order.paid", order: { id: 1234 } });
        for (let number = 0; number < ORDERS; number++) {
            const contact = { id: `customer-${Math.floor(number / 2)}` };
            await service.publish("acme", { event_type: "order.paid", event_id: `evt-${number}`, contact, order: { id: 51234 + number } });
        }
        await until("the orders to arrive", () => receiver.requests.length > ORDERS);
    });
    after(async () => {
        await receiver?.stop();
        await service?.stop();
    });

    for (const [customer, [language, words]] of Object.entries(WORDS).entries()) {
        const open = async (path) => {
            const user = await User.create(shared.browser, service, { locale: language, viewport: WINDOWS[language] });
            await user.open(await service.consoleUrl("acme"));
            await user.open(path);
            return user;
        };
        const openFilters = (page) => page.locator("summary").filter({ hasText: words.more }).click();
        const enter = async (page, label, text) => {
            await page.getByLabel(label).fill(text);
            await Promise.all([page.waitForEvent("load"), page.getByLabel(label).press("Enter")]);
        };

        it(`users find the README's order by its number, in ${language}`, async () => {
            const user = await open("/console/workspaces/acme/events");
            const { page } = user;
            await enter(page, words.field, "1234");
            assert.deepEqual(await page.locator("#found-rows :is(code, .state)").allTextContents(), [order, words.delivered]);
            assert.ok(await page.getByText(words.searched).isHidden(), "the limits of the search are shown on request");
            await page.locator("#searching summary").click();
            await page.getByText(words.searched).waitFor();
            await user.checkPage(`orders-found-${language}`);
            await openFilters(page);
            await enter(page, words.type, "order.refunded");
            await page.getByText(words.none).waitFor();
            await user.close();
        });

        it(`users send a customer's events again without naming a date, in ${language}`, async () => {
            const user = await open(`${endpointPath}/attempts`);
            const { page } = user;
            await user.screenshot(`orders-list-${language}`);
            await openFilters(page);
            await enter(page, words.subject, "nobody");
            await page.getByRole("button", { name: words.again }).click();
            await page.getByRole("link", { name: words.back }).waitFor();
            await user.checkPage(`orders-nothing-${language}`);
            await page.getByRole("link", { name: words.back }).click();
            await page.waitForURL(/contact_id=nobody/);
            await openFilters(page);
            await enter(page, words.subject, `customer-${customer}`);
            await user.checkPage(`orders-filtered-${language}`);
            await page.getByRole("button", { name: words.again }).click();
            await page.getByRole("heading", { name: words.question }).waitFor();
            await user.checkPage(`orders-confirmation-${language}`);
            receiver.requests.length = 0;
            await page.getByRole("button", { name: words.confirm, exact: true }).click();
            await page.getByText(words.done).waitFor();
            await until("the events to arrive", () => receiver.requests.length >= 2);
            assert.deepEqual(receiver.deliveredIds(), [`evt-${2 * customer}`, `evt-${2 * customer + 1}`]);
            await user.close();
        });

        it(`users learn that an erasure has matched nothing, in ${language}`, async () => {
            const user = await open("/console/workspaces/acme/erase");
            await enter(user.page, words.subject, "1234");
            await user.page.locator("button.danger").click();
            await user.page.getByText(words.noMatch).waitFor();
            await user.checkPage(`orders-erasure-${language}`);
            await user.close();
        });
    }
});

// "Did you send order 1234?" Someone in support, with a default staff token, gets the true answer from one search.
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

const WORDS = {
    en: {
        search: "Customer, webhook or event", field: "Event ID or contact ID", events: "Events",
        delivered: "Delivered", waiting: "Waiting", unwanted: "Received; no webhook wanted it", none: "No event was found.",
        ahead: "1 event is ahead of this one.", reason: "Not subscribed to this type", hidden: "does not include the bodies",
        response: "does not include the response",
    },
    es: {
        search: "Cliente, webhook o evento", field: "ID de evento o de contacto", events: "Eventos",
        delivered: "Entregado", waiting: "En espera", unwanted: "Recibido; ningún webhook lo pedía",
        none: "No se ha encontrado ningún evento.", ahead: "Hay 1 evento por delante de este.",
        reason: "No está suscrito a este tipo", hidden: "no incluye el cuerpo", response: "no incluye la respuesta",
    },
};
const WINDOWS = { wide: { width: 1200, height: 800 }, phone: { width: 390, height: 800 } };

module.exports = (shared) => describe("support", { concurrency: false }, () => {
    let folder, service, warehouse, accounting, token;

    /** Publishes an event about an order, which has the order's number as its contact. */
    const publish = (type, order) => {
        const event = { event_type: type, event_id: `evt-${order}`, order: { id: order, note: "private" } };
        return service.api("POST", `/v1/workspaces/acme/events?contact_id=${order}`, event);
    };
    const deliver = async (order) => {
        await publish("order.paid", order);
        await until("the order to arrive", () => warehouse.deliveredIds().includes(`evt-${order}`));
    };
    const logged = (order) => service.api("GET", `/v1/workspaces/acme/events/evt-${order}`);
    const isDelivered = async (order) => (await logged(order)).deliveries[0].state === "delivered";

    before(async () => {
        folder = fs.mkdtempSync(path.join(os.tmpdir(), "recadero-console-support-"));
        const clock = new Clock(folder);
        clock.setDaysAgo(8);
        service = await Service.serve({
            RECADERO_ARCHIVE_URL: pathToFileURL(path.join(folder, "archive")).href,
            RECADERO_ARCHIVE_EVENTS: "all",
            RECADERO_ARCHIVE_INTERVAL: "15s",
            RECADERO_EXTRA_EVENT_TYPES: "order.paid,order.refunded,order.viewed",
            RECADERO_RETRY_DELAYS: "1h",
            // Nothing expires for an hour after a jump of the clock, so these limits make Redis forget.
            RECADERO_LOG_ATTEMPTS: "1",
            RECADERO_LOG_EVENTS: "0",
            RECADERO_LOG_PAYLOADS: "0",
            ...clock.variables,
        }, clock.variables);
        [warehouse, accounting] = [await Receiver.start(), await Receiver.start()];
        accounting.status = 503;
        const workspace = await service.putWorkspace("acme", { name: "Acme" });
        const add = (description, { url }, type) => service.api("POST", `${workspace}/endpoints`, { url, description, events: [type] });
        const { id } = await add("Warehouse", warehouse, "order.paid");
        await add("Accounting", accounting, "order.refunded");
        await deliver(1234);
        await until("the delivery to be recorded", () => isDelivered(1234));
        await until("the old order to be archived", async () => {
            const { data, reach } = await service.api("GET", `${workspace}/endpoints/${id}/attempts?limit=1`);
            return reach.archive.until > data[0].at;
        });
        clock.setDaysAgo(0);
        await publish("order.refunded", 1999);
        await publish("order.refunded", 2000);
        await publish("order.viewed", 3000);
        await until("the events to be routed", () => accounting.requests.length > 0 && logged(3000));
        token = (await service.api("POST", "/v1/staff-tokens", { name: "Support" })).token;
    });
    after(async () => {
        await warehouse?.stop();
        await accounting?.stop();
        await service?.stop();
        fs.rmSync(folder, { recursive: true, force: true });
    });

    let newOrder = 5000;
    for (const [language, words] of Object.entries(WORDS)) {
        for (const [width, viewport] of Object.entries(WINDOWS)) {
            it(`each of five orders has its true answer, in ${language} and a ${width} window`, async () => {
                const user = await User.create(shared.browser, service, { locale: language, viewport });
                const { page } = user;
                // The checks cover all widths.
                const look = (name) => user[width === "wide" ? "checkPage" : "screenshot"](`support-${name}-${language}-${width}`);
                const search = async (label, text, url) => {
                    await page.getByLabel(label).fill(text);
                    await page.getByLabel(label).press("Enter");
                    await page.waitForURL(url);
                };
                const answer = async (order) => {
                    await search(words.search, `acme ${order}`, `**/events?query=${order}`);
                    return page.locator("#found-rows .state, #searching b").allTextContents();
                };
                await user.open("/console/sign-in");
                await page.getByLabel("Token").fill(token);
                await page.getByLabel("Token").press("Enter");

                await deliver(++newOrder);
                await until("the delivery to be recorded", () => isDelivered(newOrder));
                assert.deepEqual(await answer(newOrder), [words.delivered]);
                assert.deepEqual(await answer(4040), [words.none]);
                await look("never");
                for (const [name, order, state, story] of [
                    ["old", 1234, words.delivered, words.hidden],
                    ["waiting", 2000, words.waiting, words.ahead],
                    ["unwanted", 3000, words.unwanted, words.reason],
                ]) {
                    assert.deepEqual(await answer(order), [state], name);
                    await page.locator("#found-rows a").click();
                    await page.getByText(story).first().waitFor();
                    assert.ok(!(await page.content()).includes("private"));
                    await look(name);
                }

                await page.getByRole("link", { name: words.events, exact: true }).click();
                await page.getByText("evt-1234").waitFor();
                await look("list");
                await search(words.field, "evt-1234", "**/acme/events/evt-1234");
                await page.getByRole("link", { name: "Warehouse" }).click();
                await page.getByText(words.response).waitFor();
                assert.ok(!(await page.content()).includes("private"));
                await search(words.search, "evt-2000", "**/acme/events/evt-2000");
                await user.close();
            });
        }
    }
});

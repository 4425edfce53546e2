// The lists of events and the workspace's navigation: on a small phone in Spanish, and on a laptop.
"use strict";

const assert = require("node:assert");
const { after, before, describe, it } = require("node:test");

const { User } = require("./rig/browser");
const { until } = require("./rig/process");
const { Receiver } = require("./rig/receiver");
const { Service } = require("./rig/service");

const WORKSPACE = "/console/workspaces/acme";
const PHONE = { locale: "es-ES", viewport: { width: 375, height: 667 } };
const LAPTOP = { viewport: { width: 1280, height: 800 } };
const CONTACTS = [{ id: 1, firstName: "José", lastName: "Núñez" }, { id: 2, firstName: "Marta", lastName: "Gil" }];
/** Enough for a count with three digits. */
const DELIVERED = 120;

module.exports = (shared) => describe("lists", { concurrency: false }, () => {
    let service, receiver, webhook, stopped;

    before(async () => {
        [service, receiver] = await Promise.all([Service.dev(), Receiver.start()]);
        const endpoints = `${await service.putWorkspace("acme", { name: "Acme" })}/endpoints`;
        const add = async (description) => (await service.api("POST", endpoints, { url: receiver.url, description, events: ["*"] })).id;
        const publish = (number) => service.publish("acme", { event_type: "message.received", contact: CONTACTS[number % 2] });
        const id = await add("Pedidos de la tienda");
        receiver.status = 422;
        await publish(0);
        await until("a dropped event", async () => (await service.api("GET", `${endpoints}/${id}/dropped`)).data.length === 1);
        receiver.status = 200;
        const stoppedId = await add("Contabilidad");
        await service.api("POST", `${endpoints}/${stoppedId}/disable`);
        for (let number = 0; number < DELIVERED; number++) await publish(number);
        await until("the events to arrive", () => receiver.deliveredIds().length === DELIVERED);
        webhook = `${WORKSPACE}/endpoints/${id}`;
        stopped = `${WORKSPACE}/endpoints/${stoppedId}`;
    });
    after(() => Promise.all([service, receiver].map((server) => server?.stop())));

    async function signIn(test, options) {
        const user = await User.create(shared.browser, service, options);
        test.after(() => user.close());
        await user.open(await service.consoleUrl("acme"));
        await user.page.locator(".tabs").waitFor();
        return user;
    }

    const lists = () => Object.entries({
        sent: `${webhook}/attempts`,
        failed: `${webhook}/attempts?outcome=failed`,
        dropped: `${webhook}/dropped`,
        waiting: `${stopped}/queue`,
        workspace: `${WORKSPACE}/events`,
        found: `${WORKSPACE}/events?query=Marta`,
    });

    /** The distance between the middles of the highest and the lowest of some elements. */
    const spread = (locator) => locator.evaluateAll((elements) => {
        const middles = elements.map((element) => element.getBoundingClientRect()).map(({ top, bottom }) => (top + bottom) / 2);
        return Math.max(...middles) - Math.min(...middles);
    });

    it("the first event and its contact are on the first screen of a small phone, in Spanish", async (test) => {
        const user = await signIn(test, PHONE);
        for (const [name, path] of lists()) {
            await user.open(path);
            await user.checkPage(`lists-phone-${name}`);
            const row = user.page.locator(".event-list tbody tr").first();
            const { y, height } = await row.boundingBox();
            test.diagnostic(`${name}: the first event is between ${Math.round(y)} and ${Math.round(y + height)} px`);
            assert.ok(y + height <= PHONE.viewport.height, `${name} ends at ${y + height} px`);
            assert.match(await row.locator(".contact").innerText(), /José Núñez|Marta Gil/, name);
        }
    });

    it("the controls of each list are one row on a laptop", async (test) => {
        const user = await signIn(test, LAPTOP);
        for (const [name, path] of lists()) {
            await user.open(path);
            await user.checkPage(`lists-laptop-${name}`);
            assert.equal(Math.round(await spread(user.page.locator(".find > :visible"))), 0, name);
        }
    });

    it("the workspace's navigation is one line on a small phone, in Spanish, and has all pages", async (test) => {
        const user = await signIn(test, PHONE);
        const { page } = user;
        assert.equal(Math.round(await spread(page.locator(".tabs > ul > li"))), 0);
        await page.locator(".tabs summary").click();
        await user.checkPage("lists-phone-navigation");
        assert.equal(await page.locator(".tabs").getByRole("link").count(), 6);
        await page.getByRole("link", { name: "Eliminar datos de un contacto" }).click();
        await page.waitForURL("**/erase");
        assert.equal(Math.round(await spread(page.locator(".tabs > ul > li"))), 0);
    });

    for (const [device, options] of Object.entries({ phone: PHONE, laptop: LAPTOP })) {
        it(`each menu of a list opens within the window of a ${device}`, async (test) => {
            const user = await signIn(test, options);
            const { page } = user;
            for (const [name, menu] of Object.entries({ period: "#period-menu", filters: "#filter-menu", states: ".views .menu" })) {
                await user.open(`${webhook}/attempts?event_type=message.received&since=2020-01-01`);
                await page.locator(`${menu} > summary`).click();
                await user.checkPage(`lists-${device}-menu-${name}`);
                const { x, width } = await page.locator(`${menu} > :last-child`).boundingBox();
                assert.ok(x >= 0 && x + width <= options.viewport.width, name);
            }
            await page.locator("#period-menu > summary").click();
            await page.locator("#day").fill("2020-01-02");
            assert.equal(await page.locator("#since").inputValue(), "", "a day replaces the times");
        });
    }

    for (const javaScriptEnabled of [true, false]) {
        it(`a webhook's field finds a contact by name, ${javaScriptEnabled ? "with" : "without"} JavaScript`, async (test) => {
            const signedIn = await signIn(test, LAPTOP);
            const user = await User.create(shared.browser, service, { javaScriptEnabled, storageState: await signedIn.context.storageState() });
            test.after(() => user.close());
            const { page } = user;
            await user.open(`${webhook}/attempts?outcome=delivered`);
            await page.getByLabel("Name, phone, text or ID").fill("Marta");
            await page.keyboard.press("Enter");
            await page.waitForURL(`**${WORKSPACE}/events?query=Marta`);
            assert.deepEqual(new Set(await page.locator("#found-contact-rows .contact").allTextContents()), new Set(["Marta Gil"]));
        });
    }

    it("Yesterday selects the day before the reader's", async (test) => {
        const user = await signIn(test, { ...PHONE, timezoneId: "Europe/Madrid" });
        const { page } = user;
        await page.clock.setFixedTime(new Date("2020-02-29T23:30:00Z"));
        await user.open(`${webhook}/dropped?since=2020-01-01T00:00:00Z`);
        await page.locator("#period-menu > summary").click();
        await page.getByRole("button", { name: "Ayer" }).click();
        await page.waitForURL(/day=/);
        const { searchParams } = new URL(page.url());
        assert.deepEqual(["day", "offset", "since"].map((name) => searchParams.get(name)), ["2020-02-29", "-60", ""]);
    });

    it("the confirmation of a resend has the choice about discarded events", async (test) => {
        const user = await signIn(test, PHONE);
        const { page } = user;
        await user.open(`${webhook}/attempts`);
        await page.getByRole("button", { name: "Reenviar eventos" }).click();
        await page.getByText("No se incluyen los eventos omitidos").waitFor();
        await user.checkPage("lists-phone-resend");
        await page.getByRole("button", { name: "Incluir los eventos omitidos" }).click();
        await page.getByText("Se incluyen los eventos omitidos o descartados a mano.", { exact: true }).waitFor();
    });
});

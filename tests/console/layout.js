// What must stay readable on a phone and on a laptop, in both languages, and the form without a catalogue.
"use strict";

const assert = require("node:assert");
const { after, before, describe, it } = require("node:test");

const { User } = require("./rig/browser");
const { until } = require("./rig/process");
const { Receiver } = require("./rig/receiver");
const { Service } = require("./rig/service");

/** Runs in the page, and returns what is hard to read. */
function findFaults() {
    const all = (selector) => [...document.querySelectorAll(selector)].filter((element) => element.checkVisibility());
    const faults = [];
    for (const name of all("#head h1 > bdi")) {
        if (name.scrollWidth > name.clientWidth || name.scrollHeight > name.clientHeight + 2) faults.push("the title is cut");
    }
    for (const tab of all(".tabs [aria-current]")) {
        if (tab.getBoundingClientRect().right > innerWidth) faults.push("the active tab is off screen");
    }
    for (const time of all("time")) {
        const clock = /\d+:[\d:]+\s[ap]\.?\s?m/i.exec(time.textContent);
        if (!clock) continue;
        const range = document.createRange();
        range.setStart(time.firstChild, clock.index);
        range.setEnd(time.firstChild, clock.index + clock[0].length);
        if (new Set([...range.getClientRects()].map(({ top }) => top)).size > 1) faults.push("a time is split");
    }
    const badges = all(".state, .tag").map((badge) => badge.getBoundingClientRect());
    const distance = (a, b) => Math.max(a.left - b.right, b.left - a.right, a.top - b.bottom, b.top - a.bottom);
    if (badges.some((a) => badges.some((b) => a !== b && distance(a, b) < 3))) faults.push("badges touch");
    return [...new Set(faults)];
}

module.exports = (shared) => describe("layout", { concurrency: false }, () => {
    let service, working, failing, endpoint;

    before(async () => {
        [service, working, failing] = await Promise.all([Service.empty(), Receiver.start(), Receiver.start()]);
        failing.status = 500;
        const add = (url, description) => service.api("POST", "/v1/workspaces/shop/endpoints", { url, description, events: ["*"] });
        await add(working.url, "Accounting");
        endpoint = `/endpoints/${(await add(failing.url, "Warehouse in Guadalajara")).id}`;
        await service.publish("shop", { event_type: "order.paid", event_id: "order-1" });
        await until("the webhook to be disabled", async () => (await service.api("GET", `/v1/workspaces/shop${endpoint}`)).disabled);
    });
    after(() => Promise.all([service, working, failing].map((server) => server?.stop())));

    for (const [locale, width] of [["es-MX", 375], ["en-US", 375], ["es-MX", 1280], ["en-US", 1280]]) {
        it(`titles, tabs, times and badges are readable in ${locale} at ${width} px`, async () => {
            const user = await User.create(shared.browser, service, { locale, viewport: { width, height: 640 } });
            // The times of another day have a date.
            await user.page.clock.setFixedTime(Date.now() + 86_400_000);
            await user.open(await service.consoleUrl("shop"));
            const tabs = () => user.page.locator(".tabs a").evaluateAll((links) => links.map((link) => link.pathname));
            await user.open("/console/workspaces/shop");
            const paths = await tabs();
            await user.open(`/console/workspaces/shop${endpoint}`);
            paths.push(...await tabs(), "/console/workspaces/shop/events/order-1");
            const faults = [];
            for (const [number, path] of paths.entries()) {
                assert.ok((await user.open(path)).ok(), path);
                await user.screenshot(`layout-${locale}-${width}-${number}`);
                faults.push(...(await user.page.evaluate(findFaults)).map((fault) => `${path}: ${fault}`));
            }
            await user.open("/console/workspaces/shop/endpoints/new");
            await user.page.locator("#other_events").fill("order.paid");
            await user.screenshot(`layout-${locale}-${width}-form`);
            await user.close();
            assert.deepEqual([...faults, ...user.problems], []);
        });
    }

    for (const javaScriptEnabled of [true, false]) {
        it(`typed event types replace all events, ${javaScriptEnabled ? "with" : "without"} JavaScript`, async () => {
            const workspace = `typed-${javaScriptEnabled}`;
            const signedIn = await User.create(shared.browser, service);
            await signedIn.open(await service.consoleUrl(workspace));
            await signedIn.page.getByRole("link", { name: "Connect" }).waitFor();
            const user = await User.create(shared.browser, service, { javaScriptEnabled, storageState: await signedIn.context.storageState() });
            const { page } = user;
            const save = async () => {
                await page.getByRole("button", { name: "Save" }).click();
                await page.locator("#other_events").waitFor({ state: "detached" });
                return (await service.api("GET", `/v1/workspaces/${workspace}/endpoints`)).data[0];
            };
            await user.open(`/console/workspaces/${workspace}/endpoints/new`);
            await page.getByLabel("Endpoint URL").fill(working.url);
            await page.locator("#other_events").fill("order.paid");
            assert.equal(await page.getByRole("radio", { name: "Only selected" }).isChecked(), javaScriptEnabled);
            const { id, events } = await save();
            assert.deepEqual(events, ["order.paid"]);
            await user.open(`/console/workspaces/${workspace}/endpoints/${id}/edit`);
            await page.getByRole("radio", { name: "All events" }).check();
            assert.deepEqual((await save()).events, javaScriptEnabled ? ["*"] : ["*", "order.paid"]);
            await Promise.all([user.close(), signedIn.close()]);
        });
    }
});

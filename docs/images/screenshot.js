// Plays a day of a shop on a private service, and writes the pictures of the console that the README shows.
//
//     cargo build && NODE_PATH=$(sh tests/node.sh) RECADERO_BINARY=target/debug/recadero node docs/images/screenshot.js
"use strict";

const { execFileSync } = require("node:child_process");
const fs = require("node:fs");
const os = require("node:os");
const path = require("node:path");

const { User, launch } = require("../../tests/console/rig/browser");
const { TOP, freePorts, stopAll, until } = require("../../tests/console/rig/process");
const { Receiver } = require("../../tests/console/rig/receiver");
const { Service } = require("../../tests/console/rig/service");

/** The orders in each of the last 24 hours. */
const ORDERS = [38, 41, 35, 30, 26, 19, 12, 8, 5, 4, 4, 6, 10, 17, 25, 33, 40, 46, 44, 39, 42, 48, 45, 27];
/** In this hour, the receiver is being deployed, and fails now and then. */
const DEPLOYMENT = 17;
const WORKSPACE = "/v1/workspaces/acme";
const SIZE = { width: 1280, height: 1000 };

/**
 * Starts a service whose clock can be set back.
 * @param {string} folder
 * @returns {Promise<[Service, (hours: number) => void]>}
 */
async function start(folder) {
    const [library, file] = ["clock.so", "clock"].map((name) => path.join(folder, name));
    execFileSync("cc", ["-shared", "-fPIC", "-o", library, path.join(TOP, "tests/ops/clock.c"), "-ldl"]);
    const setHoursAgo = (hours) => {
        const setting = Buffer.alloc(16);
        setting.writeBigInt64LE(BigInt(-hours * 3600));
        fs.writeFileSync(file, setting, { flag: fs.constants.O_WRONLY | fs.constants.O_CREAT });
    };
    setHoursAgo(ORDERS.length - 1);
    const clock = { LD_PRELOAD: library, CLOCK_SHIFT_FILE: file };
    const [unused] = await freePorts(1);
    const options = { RECADERO_PRESET: "general", RECADERO_RETRY_DELAYS: "1s,1s,1s", RECADERO_NAME_SERVERS: `127.0.0.1:${unused}` };
    return [await Service.serve({ ...options, ...clock }, clock), setHoursAgo];
}

/**
 * Lets a second webhook fail until it is disabled, and takes its picture.
 * @param {Service} service
 * @param {User} user
 * @param {Receiver} receiver
 */
async function showDisabled(service, user, receiver) {
    receiver.status = 500;
    receiver.responseBody = 'Internal Server Error\n  could not connect to the database "contacts"';
    const settings = { url: receiver.url, description: "CRM", events: ["customer.*"] };
    const endpoint = `/endpoints/${(await service.api("POST", `${WORKSPACE}/endpoints`, settings)).id}`;
    for (let id = 1; id <= 18; id++) await service.publish("acme", { event_type: "customer.created", event_id: `evt_${id}` });
    await until("the webhook to be disabled", async () => (await service.api("GET", WORKSPACE + endpoint)).disabled);
    await user.open(`/console/workspaces/acme${endpoint}`);
    const list = await user.page.getByRole("region", { name: "Latest events" }).boundingBox();
    const clip = { x: 0, y: 0, width: SIZE.width, height: list.y + list.height + 20 };
    await user.page.screenshot({ path: path.join(__dirname, "console-disabled.png"), clip });
}

/** @param {string} folder */
async function main(folder) {
    const [service, setHoursAgo] = await start(folder);
    const receiver = await Receiver.start();
    await service.api("PUT", WORKSPACE, { name: "Acme Outdoor" });
    const settings = { url: receiver.url, description: "Warehouse", events: ["order.*"] };
    const endpoint = `/endpoints/${(await service.api("POST", `${WORKSPACE}/endpoints`, settings)).id}`;
    let order = 10_400;
    for (const [hour, orders] of ORDERS.entries()) {
        setHoursAgo(ORDERS.length - 1 - hour);
        for (let number = 0; number < orders; number++, order++) {
            const [requests, id] = [receiver.requests.length, `evt_${(order * 7919).toString(36)}`];
            receiver.status = hour === DEPLOYMENT && number % 4 === 0 ? 503 : 200;
            receiver.delayMs = 30 + ((order * 37) % 40);
            await service.publish("acme", { event_type: order % 3 ? "order.paid" : "order.shipped", event_id: id, order });
            await until("an attempt", () => receiver.requests.length > requests);
            receiver.status = 200;
            await until("the delivery", () => receiver.deliveredIds().includes(id));
        }
    }
    await until("the last record", async () => (await service.api("GET", WORKSPACE + endpoint)).backlog.events === 0);
    // Nothing is sent to this URL.
    await service.api("PATCH", WORKSPACE + endpoint, { url: "https://warehouse.acme.example/webhooks" });

    const browser = await launch();
    const user = await User.create(browser, service, { viewport: SIZE, deviceScaleFactor: 1.5 });
    await user.open(await service.consoleUrl("acme"));
    await user.open(`/console/workspaces/acme${endpoint}`);
    // The picture leaves out the list between the figures and the charts, to fit the README's first screen.
    await user.page.getByRole("region", { name: "Latest events" }).evaluate((list) => list.remove());
    // The page recommends a test only because the URL has just been changed.
    await user.page.getByRole("link", { name: "Send a test" }).evaluate((link) => link.remove());
    const charts = await user.page.locator("#charts").boundingBox();
    const clip = { x: 0, y: 0, width: SIZE.width, height: charts.y + charts.height + 20 };
    await user.page.screenshot({ path: path.join(__dirname, "console.png"), clip });
    await showDisabled(service, user, receiver);
    await Promise.all([browser.close(), receiver.stop()]);
}

const folder = fs.mkdtempSync(path.join(os.tmpdir(), "recadero-screenshot-"));
main(folder).finally(async () => {
    await stopAll();
    fs.rmSync(folder, { recursive: true });
});

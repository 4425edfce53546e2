// Resending on Redis with an archive, on a phone and in Spanish. The receiver's log agrees with every number on the page.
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

const EVENTS = 150;

module.exports = (shared) => describe("resending", { concurrency: false }, () => {
    let folder, service, receiver, user, page, apiPath, endpointPath;

    const ids = (prefix, count) => Array.from({ length: count }, (_, number) => `${prefix}-${number}`);
    const publish = (id) => service.publish("acme", { event_type: "message.sent", event_id: id });
    const copies = () => receiver.requests.filter(({ headers }) => headers["x-webhook-resend"]);
    const endpoint = () => service.api("GET", apiPath);
    const press = (name) => page.getByRole("button", { name, exact: true }).click();

    /** The numbers of the resend on the page. */
    const shown = async () => {
        const text = await page.locator("#replay").innerText();
        const number = (pattern) => Number(text.match(pattern)?.[1] ?? 0);
        return {
            delivered: number(/Entregados: (\d+)/),
            total: number(/Entregados: \d+ de (\d+)/),
            waiting: number(/Pendientes: (\d+)/),
            failed: number(/Fallidos: (\d+)/),
            unsent: number(/Sin enviar: (\d+)/),
        };
    };
    const stop = async () => {
        await press("Detener el reenvío");
        await page.getByText("Reenvío detenido").waitFor();
        await page.locator("#replay").getByText("Pendientes: 0").waitFor();
    };

    before(async () => {
        folder = fs.mkdtempSync(path.join(os.tmpdir(), "recadero-console-resending-"));
        service = await Service.serve({
            RECADERO_ARCHIVE_URL: pathToFileURL(path.join(folder, "archive")).href,
            RECADERO_RETRY_DELAYS: "100ms",
            RECADERO_QUOTA_LIMIT: "1000",
        });
        receiver = await Receiver.start();
        const workspace = await service.putWorkspace("acme");
        const { id } = await service.api("POST", `${workspace}/endpoints`, { url: receiver.url, events: ["*"] });
        apiPath = `${workspace}/endpoints/${id}`;
        endpointPath = `/console/workspaces/acme/endpoints/${id}`;
        for (const event of ids("evt", EVENTS)) await publish(event);
        await until("the events to be delivered", async () => (await endpoint()).last_attempt?.event_id === `evt-${EVENTS - 1}`);
        user = await User.create(shared.browser, service, { locale: "es-ES", viewport: { width: 390, height: 844 } });
        page = user.page;
        await user.open(await service.consoleUrl("acme"));
    });
    after(async () => {
        await user?.close();
        await receiver?.stop();
        await service?.stop();
        fs.rmSync(folder, { recursive: true, force: true });
    });

    it("the progress counts what the receiver has got, and a live event does not wait for the resend", async () => {
        receiver.delayMs = 1000;
        await user.open(`${endpointPath}/attempts`);
        await press("Reenviar eventos");
        await page.getByRole("heading", { name: `¿Reenviar ${EVENTS} eventos?` }).waitFor();
        await press("Reenviar");
        await page.getByText("Reenvío en curso").waitFor();
        await until("three deliveries on the page", async () => (await shown()).delivered >= 3);
        const { delivered, waiting, total } = await shown();
        assert.ok(delivered <= copies().length, `${delivered} are shown, and ${copies().length} have arrived`);
        assert.deepEqual([delivered + waiting, total], [EVENTS, EVENTS]);

        await publish("live");
        const before = copies().length;
        await until("the live event", () => receiver.deliveredIds().includes("live"));
        const ahead = receiver.deliveredIds().indexOf("live") - EVENTS - before;
        assert.ok(ahead <= 10, `it has waited behind ${ahead} copies`);
        await user.checkPage("resending-running");
    });

    it("a second resend shows the one that runs, which can be stopped there", async () => {
        await user.open(`${endpointPath}/attempts`);
        await press("Reenviar eventos");
        await page.getByRole("heading", { name: "Ya hay un reenvío en curso" }).waitFor();
        await user.checkPage("resending-second");
        await stop();
        const arrived = copies().map(({ headers }) => headers["webhook-id"]);
        assert.deepEqual(arrived, ids("evt", arrived.length));
        assert.deepEqual(await shown(), { delivered: arrived.length, total: EVENTS, waiting: 0, failed: 0, unsent: EVENTS - arrived.length });
        const { backlog, dropped } = await endpoint();
        assert.deepEqual([backlog.events, dropped.events], [0, 0]);
        await user.checkPage("resending-stopped");
    });

    it("copies that the receiver refuses count as failed", async () => {
        Object.assign(receiver, { status: 503, delayMs: 0 });
        for (const event of ids("refused", 20)) await publish(event);
        await until("the events to be dropped", async () => (await endpoint()).dropped.events === 20);
        receiver.requests.length = 0;
        await user.open(`${endpointPath}/dropped`);
        await press("Reenviar 20 eventos");
        await press("Reenviar");
        await page.getByText("Reenvío terminado").waitFor();
        assert.deepEqual(await shown(), { delivered: 0, total: 20, waiting: 0, failed: 20, unsent: 0 });
        assert.equal(new Set(copies().map(({ headers }) => headers["webhook-id"])).size, 20);
    });

    it("dropped events that a stop has withdrawn are dropped again", async () => {
        Object.assign(receiver, { status: 200, delayMs: 1000 });
        receiver.requests.length = 0;
        await user.open(`${endpointPath}/dropped`);
        await press("Reenviar 20 eventos");
        await press("Reenviar");
        await until("two copies", () => copies().length >= 2);
        await stop();
        const left = 20 - copies().length;
        assert.deepEqual(await shown(), { delivered: 20 - left, total: 20, waiting: 0, failed: 0, unsent: left });

        receiver.delayMs = 0;
        await user.open(`${endpointPath}/dropped`);
        await press(`Reenviar ${left} eventos`);
        await press("Reenviar");
        await page.getByText(`Reenvío terminado. Entregados: ${left} de ${left}`).waitFor();
        assert.deepEqual(receiver.deliveredIds().toSorted(), ids("refused", 20).toSorted());
    });
});

// A form loses nothing that was typed and changes nothing that was not, and its conditions say why they exclude events.
"use strict";

const assert = require("node:assert");
const fs = require("node:fs");
const os = require("node:os");
const path = require("node:path");
const { after, before, describe, it } = require("node:test");
const { pathToFileURL } = require("node:url");

const { User } = require("../rig/browser");
const { BINARY, until } = require("../rig/process");
const { Receiver } = require("../rig/receiver");
const { Service } = require("../rig/service");

const ENDPOINTS = "/v1/workspaces/acme/endpoints";
const PAGES = "/console/workspaces/acme/endpoints";
const PHONE = { locale: "es-ES", viewport: { width: 390, height: 844 } };
const PASSWORD = " s3cret with spaces ";
const TYPES = `event_types:
  - event_type: order.paid
    names: {en: Order Paid, es: Pedido pagado}
    sample: {order: {id: 1, total: "19.90"}}
`;

/** Fills the fields of the webhook's form, of which the browser restores only some. */
async function fill(page, url) {
    await page.getByLabel("Endpoint URL").fill(url);
    await page.getByLabel("Description").fill("Typed by Ana");
    await page.getByRole("checkbox", { name: "New Contact" }).check();
    await page.getByText("Advanced settings").click();
    await page.getByText("Credentials, headers and keys").click();
    await page.locator("#auth_type").selectOption("basic");
    await page.locator("#auth_username").fill("ana");
    await page.locator("#auth_password").fill(PASSWORD);
}

async function assertFilled(page, url) {
    const values = await Promise.all(["#url", "#description", "#auth_password"].map((id) => page.locator(id).inputValue()));
    assert.deepEqual(values, [url, "Typed by Ana", PASSWORD]);
    assert.ok(await page.locator('[name=events][value="contact.created"]').isChecked());
}

module.exports = (shared) => describe("the input of forms", { concurrency: false }, () => {
    let folder, service, receiver;

    async function owner(options) {
        const user = await User.create(shared.browser, service, options);
        await user.open(await service.consoleUrl("acme"));
        return user;
    }
    const create = async (fields) => (await service.api("POST", ENDPOINTS, { url: receiver.url, ...fields })).id;
    const read = (id) => service.api("GET", `${ENDPOINTS}/${id}`);
    const save = (page) => page.getByRole("button", { name: /^(Save|Guardar)$/ }).click();

    before(async () => {
        folder = fs.mkdtempSync(path.join(os.tmpdir(), "recadero-console-forms-"));
        fs.writeFileSync(path.join(folder, "types.yaml"), TYPES);
        service = await Service.serve({
            RECADERO_ARCHIVE_URL: pathToFileURL(path.join(folder, "archive")).href,
            RECADERO_EVENT_TYPES_FILE: path.join(folder, "types.yaml"),
            RECADERO_EXTRA_EVENT_TYPES: "order.placed",
        });
        receiver = await Receiver.start();
        await service.putWorkspace("acme");
    });
    after(async () => {
        await receiver?.stop();
        await service?.stop();
        fs.rmSync(folder, { recursive: true, force: true });
    });

    it("a type that has left the catalogue stays subscribed, and its waiting events arrive", async () => {
        const events = ["order.placed", "comment.created"];
        const id = await create({ events });
        await service.api("POST", `${ENDPOINTS}/${id}/disable`);
        const ids = ["o-1", "o-2", "o-3", "o-4"];
        for (const [index, event_id] of ids.entries()) await service.publish("acme", { event_type: events[index % 2], event_id });
        await until("the events to wait", async () => (await read(id)).backlog.events === ids.length);
        const [serve, ...servers] = service.processes;
        await serve.stop();
        const { RECADERO_EXTRA_EVENT_TYPES: _, ...variables } = service.variables;
        service = await Service.join(BINARY, variables);
        service.processes.push(...servers);

        const user = await owner(PHONE);
        await user.open(`${PAGES}/${id}/edit`);
        await user.page.locator("#url").fill(`${receiver.url}/new`);
        const note = await user.page.locator(".subscription").textContent();
        await user.checkPage("input-retired-type");
        await save(user.page);
        await user.page.getByText("Webhook guardado.").waitFor();
        assert.deepEqual((await read(id)).events, events);
        assert.match(note, /Ya no se ofrece: order\.placed\./);
        await service.api("POST", `${ENDPOINTS}/${id}/enable`, {});
        await until("the events to arrive", () => receiver.deliveredIds().includes(ids.at(-1)));
        assert.deepEqual(receiver.deliveredIds(), ids);
        await user.close();
    });

    it("what is typed into a short form outlives another language, and is not left in the browser", async () => {
        const user = await owner();
        const { page } = user;
        await user.open("/console/workspaces/acme/notices");
        await page.locator("#url-slack").fill("https://chat.example/s3cret");
        await page.getByRole("button", { name: "Español" }).click();
        await page.getByRole("button", { name: "English" }).waitFor();
        await page.waitForLoadState();
        assert.equal(await page.locator("#url-slack").inputValue(), "https://chat.example/s3cret");
        assert.equal(await page.evaluate(() => sessionStorage.length), 0);
        await user.close();
    });

    for (const javaScriptEnabled of [true, false]) {
        const scripts = javaScriptEnabled ? "with" : "without";

        it(`the input outlives the help and another language, ${scripts} scripts`, async () => {
            const id = await create({ events: ["comment.created"] });
            for (const form of ["new", `${id}/edit`]) {
                const user = await owner({ javaScriptEnabled });
                const { page, context } = user;
                const urls = [];
                context.on("request", (request) => urls.push(request.url()));
                await user.open(`${PAGES}/${form}`);
                await fill(page, `${receiver.url}/typed`);
                for (const name of ["How to receive batches", "Help with webhooks"]) {
                    const [help] = await Promise.all([context.waitForEvent("page"), page.getByRole("link", { name }).click()]);
                    await help.getByRole("heading", { name: "How to respond" }).waitFor();
                    await help.close();
                }
                await page.getByRole("button", { name: "Español" }).click();
                await page.getByRole("button", { name: "English" }).waitFor();
                await assertFilled(page, `${receiver.url}/typed`);
                await user.checkPage(`input-translated-${scripts}-scripts`);
                assert.equal((await read(id)).description, "");
                assert.doesNotMatch(urls.join() + JSON.stringify(await context.storageState()), /s3cret/);
                assert.equal(await page.evaluate(() => sessionStorage.length), 0);

                await page.locator("#description").press("Enter");
                await page.getByText(form === "new" ? "Webhook creado" : "Webhook guardado.").first().waitFor();
                await user.close();
            }
            await service.api("POST", `${ENDPOINTS}/${id}/test`, { event_type: "contact.created" });
            assert.equal(receiver.requests.at(-1).headers.authorization, `Basic ${btoa(`ana:${PASSWORD}`)}`);
        });

        it(`the input outlives signing out in another tab, ${scripts} scripts`, async () => {
            const id = await create({ events: ["comment.created"] });
            const user = await owner({ javaScriptEnabled });
            const { page } = user;
            await user.open(`${PAGES}/${id}/edit`);
            await page.getByLabel("Description").fill("Typed by Ana");
            const tab = await user.context.newPage();
            await tab.goto(`${service.url}/console/workspaces/acme`);
            await tab.getByRole("button", { name: "Sign out" }).click();
            await tab.waitForURL(/sign-in/);
            await save(page);
            await page.getByRole("alert").getByText("Your session has ended").waitFor();
            await user.checkPage(`input-signed-out-${scripts}-scripts`);
            await tab.goto(await service.consoleUrl("acme"));
            await (javaScriptEnabled ? save(page) : page.reload());
            await page.getByRole("alert").getByText("Not saved yet").waitFor();
            await save(page);
            await page.getByText("Webhook saved.").waitFor();
            assert.equal((await read(id)).description, "Typed by Ana");
            await user.close();
        });
    }

    it("a form stays open while its page is unavailable, and asks before it is left", async () => {
        const user = await owner();
        const { page } = user;
        const questions = [];
        page.on("dialog", (dialog) => {
            questions.push(dialog.type());
            return dialog.dismiss();
        });
        await user.open(`${PAGES}/new`);
        await fill(page, receiver.url);
        await service.putWorkspace("acme", { plan: "starter" });
        await save(page);
        await page.getByRole("alert").getByText("Your input is still here. The starter plan does not").waitFor().finally(() => service.putWorkspace("acme"));
        await user.checkPage("input-not-sent");
        await page.locator("a.brand").click({ noWaitAfter: true });
        await until("the browser to ask", () => questions.length > 0);
        await assertFilled(page, receiver.url);
        await page.getByRole("link", { name: "Cancel" }).click();
        await page.waitForURL(/workspaces\/acme$/);
        assert.deepEqual(questions, ["beforeunload"]);
        await user.close();
    });

    it("a number that the browser cannot read is an error", async () => {
        const id = await create({ events: ["comment.created"] });
        const user = await owner(PHONE);
        const { page } = user;
        await user.open(`${PAGES}/${id}/edit`);
        await page.locator(".advanced > summary").click();
        await page.locator("[name=batch]").check();
        const fields = ["timeout_seconds", "lanes", "batch_max_events", "rate_events"];
        for (const field of fields) {
            await page.locator(`#${field}`).clear();
            await page.locator(`#${field}`).pressSequentially("10-");
        }
        await save(page);
        await page.getByRole("alert").waitFor();
        for (const field of fields) {
            assert.equal(await page.locator(`#${field}[aria-invalid]`).inputValue(), "10-");
        }
        await user.checkPage("input-numbers");
        assert.equal((await read(id)).rate, null);
        await user.close();
    });

    it("a condition suggests the values of the events that it has excluded", async () => {
        const id = await create({ events: ["message.received"], conditions: { "message.received": { channel: { source: ["whatsapp"] } } } });
        const publish = (event_id) => service.publish("acme", { event_type: "message.received", event_id, channel: { source: "whatsapp_cloud" } });
        for (let number = 1; number <= 5; number += 1) await publish(`m-${number}`);
        await until("the events to be counted", async () => (await service.api("GET", `${ENDPOINTS}/${id}/stats`)).data.some((hour) => hour.excluded));
        const user = await owner(PHONE);
        const { page } = user;
        await user.open(`${PAGES}/${id}/settings`);
        await page.getByText("En eventos excluidos: whatsapp_cloud (Canal).").waitFor();
        await user.checkPage("input-excluded-settings");
        await user.open(`${PAGES}/${id}/edit`);
        const condition = page.locator(".condition:visible");
        await condition.getByText("En eventos excluidos: whatsapp_cloud").waitFor();
        const channel = condition.getByLabel("Canal");
        assert.deepEqual(await channel.evaluate((field) => [...field.list.options].map(({ value }) => value)), ["whatsapp_cloud"]);
        await condition.getByRole("button", { name: "Probar con eventos recientes" }).click();
        await condition.getByText("Los que excluyeron las condiciones no se pueden usar.").waitFor();
        await user.checkPage("input-excluded-form");
        await channel.fill("whatsapp_cloud");
        await save(page);
        await page.getByText("Webhook guardado.").waitFor();
        await publish("m-6");
        await until("the next event to arrive", () => receiver.deliveredIds().includes("m-6"));
        await user.close();
    });

    it("a condition that can never match has a warning at its field", async () => {
        const id = await create({ events: ["order.paid"] });
        const user = await owner(PHONE);
        const { page } = user;
        await user.open(`${PAGES}/${id}/edit`);
        const condition = page.locator(".condition:visible");
        const warning = condition.getByText("nunca se cumple en order.total, que es un texto");
        await condition.locator("summary").click();
        await condition.locator("textarea").fill('{"order": {"total": [{"numeric": [">", 100]}]}}');
        await warning.waitFor();
        await user.checkPage("input-never-matches");
        await save(page);
        await page.getByText("Webhook guardado.").waitFor();
        await page.getByText("nunca se cumple en order.total").waitFor();
        await user.open(`${PAGES}/${id}/edit`);
        await warning.waitFor();
        await condition.locator("textarea").fill('{"order": {"id": [{"numeric": [">", 100]}]}}');
        await warning.waitFor({ state: "detached" });
        await user.close();
    });
});

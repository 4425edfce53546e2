// Adding a webhook with conditions, forms that keep their input, the settings, the help, and the search of the platform's support.
"use strict";

const assert = require("node:assert");
const { after, before, describe, it } = require("node:test");

const { User } = require("./rig/browser");
const { until } = require("./rig/process");
const { Receiver } = require("./rig/receiver");
const { Service } = require("./rig/service");

const NEW = "/console/workspaces/w-7/endpoints/new";
const ENDPOINTS = "/v1/workspaces/w-7/endpoints";
const PHONE = { locale: "es-ES", viewport: { width: 390, height: 844 } };

module.exports = (shared) => describe("setup", { concurrency: false }, () => {
    let service, receiver, user, page, endpointPath;

    async function customer(options) {
        const created = await User.create(shared.browser, service, options);
        await created.open(await service.consoleUrl("w-7"));
        // Every visitor of the demo is an administrator, and is asked before the session is replaced.
        const confirm = created.page.locator("main form button.main");
        if (await confirm.count()) await confirm.click();
        return created;
    }

    before(async () => {
        service = await Service.dev();
        receiver = await Receiver.start();
        await service.putWorkspace("w-7", { name: "Ferretería Núñez <i>", notify: ["ana@correo.example"] });
        user = await customer({ viewport: { width: 1280, height: 720 } });
        page = user.page;
    });
    after(async () => {
        await user?.close();
        await receiver?.stop();
        await service?.stop();
    });

    it("the form that adds a webhook fits on a laptop's screen", async () => {
        await user.open(NEW);
        await user.checkPage("setup-add");
        const { y, height } = await page.getByRole("button", { name: "Save" }).boundingBox();
        assert.ok(y + height <= 720, `Save ends at ${y + height} px`);
    });

    for (const javaScriptEnabled of [true, false]) {
        it(`Enter saves the form ${javaScriptEnabled ? "with" : "without"} scripts`, async () => {
            const other = await customer({ javaScriptEnabled });
            await other.open(NEW);
            await other.page.getByRole("checkbox", { name: "New Comment" }).check();
            await other.page.getByLabel("Endpoint URL").fill(receiver.url);
            await other.page.keyboard.press("Enter");
            await other.page.getByRole("heading", { name: "Webhook added" }).waitFor();
            await other.close();
        });
    }

    it("a condition is not saved under an event that is not selected", async () => {
        await page.getByLabel("Endpoint URL").fill(receiver.url);
        await page.getByLabel("Description").fill("Envíos del almacén");
        const [event, conditions] = [page.getByRole("checkbox", { name: "New Incoming Message" }), page.locator(".condition:visible")];
        assert.equal(await conditions.count(), 0);
        await event.check();
        await conditions.locator("summary").click();
        await conditions.getByLabel("Channel").fill("watsapp");
        await conditions.getByRole("button", { name: "Try on recent events" }).click();
        await conditions.getByText("There are no recent events of this type.").waitFor();
        await user.checkPage("setup-condition");
        await event.uncheck();
        await page.getByRole("checkbox", { name: "New Contact" }).check();
        await page.getByRole("button", { name: "Save" }).click();
        await page.getByRole("alert").getByText("has conditions but is not selected").waitFor();
        assert.equal(await conditions.getByLabel("Channel").inputValue(), "watsapp");
        await user.checkPage("setup-condition-refused");
        await event.check();
        await page.getByRole("button", { name: "Save" }).click();
        await page.getByRole("heading", { name: "Webhook added" }).waitFor();
    });

    it("the first test of a new webhook and its code are one click away", async () => {
        endpointPath = new URL(page.url()).pathname.replace("/created", "");
        await user.checkPage("setup-added");
        const code = page.getByText("WEBHOOK_SECRET").first();
        assert.equal(await code.isVisible(), false);
        await page.getByText("Code that verifies signatures").click();
        await code.waitFor();
        await page.getByRole("button", { name: "Send a test" }).click();
        await page.getByText("Test event delivered").waitFor();
        assert.equal(await page.getByLabel("Body").isVisible(), false, "the editor is for those who ask");
        await page.reload();
        await user.checkPage("setup-tested");
        assert.equal(receiver.requests.length, 1);
    });

    it("a webhook whose condition excludes every event says so", async () => {
        await user.open(endpointPath);
        for (const event_id of ["m-1", "m-2", "m-3"]) {
            await service.publish("w-7", { event_type: "message.received", event_id, channel: { source: "whatsapp" } });
        }
        await page.getByRole("heading", { name: "No event meets the conditions" }).waitFor();
        await page.getByText("in the last 24 hours: 3 events").waitFor();
        await user.checkPage("setup-excluded");
        await page.getByRole("link", { name: "Review conditions" }).click();
        await page.getByText("Channel: watsapp").waitFor();
        await user.checkPage("setup-settings");
        await user.open(`${endpointPath}/edit`);
        await page.getByText("Advanced settings").click();
        await page.getByRole("radio", { name: "Stop the webhook and keep it" }).check();
        await page.getByText("Credentials, headers and keys").click();
        assert.equal(await page.getByLabel("Password").isVisible(), false, "no authentication is selected");
        await user.checkPage("setup-advanced");
        await page.getByRole("button", { name: "Save" }).click();
        await page.getByRole("definition").getByText("one bad event stops the webhook").waitFor();
        await page.getByRole("link", { name: "Help with webhooks" }).click();
        await page.getByRole("heading", { name: "How to respond" }).waitFor();
        await user.checkPage("setup-help");
    });

    it("a condition suggests the values of recent events, and its trial shows them", async () => {
        await service.api("POST", ENDPOINTS, { url: receiver.url, events: ["message.sent"] });
        for (const [firstName, source] of [["José", "whatsapp_cloud"], ["Eva", "whatsapp_cloud"], ["Li", "telegram"]]) {
            await service.publish("w-7", { event_type: "message.sent", contact: { id: firstName, firstName }, channel: { source } });
        }
        await until("the form to suggest both channels", async () => {
            await user.open(NEW);
            return await page.getByText("In recent events: whatsapp_cloud, telegram").count() === 1;
        });
        await page.getByRole("checkbox", { name: "New Outgoing Message" }).check();
        const conditions = page.locator(".condition:visible");
        await conditions.locator("summary").click();
        await conditions.getByLabel("Channel").fill("whatsapp_cloud");
        await conditions.getByRole("button", { name: "Try on recent events" }).click();
        await conditions.getByText("2 of the last 3 events would have been sent.").waitFor();
        assert.match(await conditions.getByRole("listitem").first().innerText(), /Not sent Channel: telegram\s+Li/);
        assert.equal(user.context.pages().length, 1);
        await user.checkPage("setup-suggestions");
    });

    for (const javaScriptEnabled of [true, false]) {
        const scripts = javaScriptEnabled ? "with" : "without";

        it(`a form outlives a second tab and another person's change, ${scripts} scripts`, async () => {
            const { id } = await service.api("POST", ENDPOINTS, { url: receiver.url, events: ["comment.created"] });
            const owner = await customer({ javaScriptEnabled });
            const form = owner.page;
            const save = () => form.getByRole("button", { name: "Save" }).click();
            await owner.open(`/console/workspaces/w-7/endpoints/${id}/edit`);
            await form.getByLabel("Description").fill("Typed by Ana");
            await form.getByText("Advanced settings").click();
            await form.getByLabel("Simultaneous deliveries").fill("2");
            await form.getByText("Credentials, headers and keys").click();
            await form.getByLabel("Custom headers").fill("x-api-key: s3cret");
            await (await owner.context.newPage()).goto(await service.consoleUrl("w-7"));
            await save();
            await form.getByRole("alert").getByText("you signed in again").waitFor();
            await owner.checkPage(`setup-other-session-${scripts}-scripts`);
            await form.getByRole("alert").getByRole("link", { name: "Custom headers" }).click();
            assert.equal(await form.getByLabel("Custom headers").inputValue(), "");
            await form.getByLabel("Custom headers").fill("x-api-key: s3cret");

            await service.api("PATCH", `${ENDPOINTS}/${id}`, { url: `${receiver.url}/theirs`, lanes: 8 });
            await save();
            await form.getByRole("alert").getByText(`Endpoint URL: ${receiver.url}/theirs`).waitFor();
            await form.getByRole("alert").getByText("Simultaneous deliveries: 8").waitFor();
            await owner.checkPage(`setup-conflict-${scripts}-scripts`);
            await save();
            await form.getByText("Webhook saved.").waitFor();
            const { url, description, lanes } = await service.api("GET", `${ENDPOINTS}/${id}`);
            assert.deepEqual([url, description, lanes], [`${receiver.url}/theirs`, "Typed by Ana", 2]);
            await owner.close();
        });

        it(`Reload and Back repeat no test, ${scripts} scripts`, async () => {
            const { id } = await service.api("POST", ENDPOINTS, { url: receiver.url, events: ["comment.created"] });
            const owner = await customer({ javaScriptEnabled });
            const delivered = owner.page.getByText("Test event delivered");
            const before = receiver.requests.length;
            await owner.open(`/console/workspaces/w-7/endpoints/${id}`);
            await owner.checkPage(`setup-overview-${scripts}-scripts`);
            await owner.page.getByRole("button", { name: "Send a test" }).click();
            await delivered.waitFor();
            await owner.open("/console/help");
            await owner.page.goBack();
            await delivered.waitFor();
            await owner.page.getByText("Edit the sample event").click();
            await owner.page.getByLabel("Body").fill('{"mine": true}');
            await owner.page.getByRole("button", { name: "Send test event" }).click();
            await owner.page.locator("#curl", { hasText: "mine" }).waitFor({ state: "attached" });
            await owner.page.reload();
            await delivered.waitFor();
            assert.equal(receiver.requests.length - before, 2);
            await owner.close();
        });
    }

    it("without scripts, the trial of a condition leaves the form open", async () => {
        const owner = await customer({ javaScriptEnabled: false });
        await owner.open(NEW);
        await owner.page.getByRole("checkbox", { name: "New Outgoing Message" }).check();
        const conditions = owner.page.locator(".condition:visible");
        await conditions.locator("summary").click();
        await conditions.getByLabel("Channel").fill("telegram");
        const [trial] = await Promise.all([owner.context.waitForEvent("page"), conditions.getByRole("button").click()]);
        await trial.getByText("1 of the last 3 events would have been sent.").waitFor();
        assert.equal(await conditions.getByLabel("Channel").inputValue(), "telegram");
        await owner.close();
    });

    it("the pages fit a phone, in Spanish and in the dark", async () => {
        const phone = await customer({ ...PHONE, colorScheme: "dark" });
        for (const [name, path] of [["add", NEW], ["settings", `${endpointPath}/settings`], ["help", "/console/help"]]) {
            await phone.open(path);
            assert.doesNotMatch(await phone.page.locator("main").textContent(), /carril|ráfaga/i);
            await phone.checkPage(`setup-phone-${name}`);
        }
        await phone.close();
    });

    it("support finds a customer by a name without its accents", async () => {
        const support = await User.create(shared.browser, service);
        await support.open("/console/workspaces");
        await support.page.getByRole("searchbox", { name: "Customer, webhook or event" }).fill("ferreteria nunez");
        await support.page.keyboard.press("Enter");
        await support.page.getByRole("heading", { name: "ferreteria nunez" }).waitFor();
        await support.page.getByRole("link", { name: "Ferretería Núñez <i>" }).waitFor();
        await support.checkPage("setup-search");
        await support.close();
    });
});

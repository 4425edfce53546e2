// The console with RECADERO_PRESET=general, and the pages that a workspace's navigation leads to.
"use strict";

const assert = require("node:assert");
const { after, before, describe, it } = require("node:test");

const { User } = require("./rig/browser");
const { until } = require("./rig/process");
const { Receiver } = require("./rig/receiver");
const { Service } = require("./rig/service");

const WORKSPACE = "/console/workspaces/shop";

module.exports = (shared) => describe("general", { concurrency: false }, () => {
    let service, receiver, user, page, endpointPath;

    before(async () => {
        service = await Service.serve({
            RECADERO_PRESET: "general",
            RECADERO_RETRY_DELAYS: "10ms",
            RECADERO_CONSOLE_MENU_PATH: "Developers → Webhooks",
            RECADERO_EGRESS_ADDRESSES: "203.0.113.7,2001:db8::/64",
        });
        receiver = await Receiver.start();
        receiver.status = 204;
        user = await User.create(shared.browser, service);
        page = user.page;
    });
    after(async () => {
        await user?.close();
        await receiver?.stop();
        await service?.stop();
    });

    it("a customer of a workspace that was never set up adds a webhook and tests it", async () => {
        await user.open(WORKSPACE);
        await page.getByText("Developers → Webhooks").waitFor();
        await user.checkPage("general-sign-in");
        await user.open(await service.consoleUrl("shop"));
        await page.getByRole("link", { name: "Connect" }).click();
        assert.ok(await page.getByRole("radio", { name: "All events" }).isChecked());
        await page.getByLabel("Endpoint URL").fill(receiver.url);
        await page.getByLabel("Description").fill("Warehouse in Guadalajara");
        await user.checkPage("general-add-webhook");
        await page.getByRole("button", { name: "Save" }).click();
        await page.getByRole("button", { name: "Send a test" }).click();
        await page.locator("#result").waitFor();
        const first = page.url();
        await page.getByLabel("Event type").fill("order.paid");
        await page.getByRole("button", { name: "Send" }).click();
        await page.waitForURL((url) => url.href !== first);
        await user.checkPage("general-test");
        assert.deepEqual(receiver.requests.map(({ body }) => JSON.parse(body).event_type), ["webhook.test", "order.paid"]);
        const [endpoint] = (await service.api("GET", "/v1/workspaces/shop/endpoints")).data;
        assert.deepEqual([endpoint.events, endpoint.recover], [["*"], true]);
        endpointPath = `${WORKSPACE}/endpoints/${endpoint.id}`;
    });

    it("a form stays open when its session ends, and returns after another sign-in", async () => {
        await user.open(`${WORKSPACE}/endpoints/new`);
        await user.context.clearCookies();
        await page.getByLabel("Endpoint URL").fill(`${receiver.url}/typed`);
        const ended = page.getByRole("alert").getByText("Your session has ended.");
        await ended.waitFor();
        await user.checkPage("general-session-ended");
        const tab = await user.context.newPage();
        await tab.goto(await service.consoleUrl("shop"));
        await tab.close();
        await page.getByLabel("Description").fill("Typed later");
        await ended.waitFor({ state: "detached" });
        await page.getByRole("button", { name: "Save" }).click();
        await page.getByRole("alert").getByText("Not saved yet").waitFor();
        assert.equal(await page.getByLabel("Endpoint URL").inputValue(), `${receiver.url}/typed`);
        assert.equal((await service.api("GET", "/v1/workspaces/shop/endpoints")).data.length, 1);
    });

    it("Save keeps the form open after its session has expired", async () => {
        const form = await user.context.newPage();
        await form.goto(new URL(`${WORKSPACE}/notices`, page.url()).href);
        const field = form.getByLabel("URL Slack");
        await field.fill(`${receiver.url}/typed`);
        await user.context.clearCookies();
        await form.clock.setFixedTime(Date.now() + 86_400_000);
        await form.getByRole("button", { name: "Save Slack" }).click();
        await form.getByRole("alert").getByText("Your session has ended.").waitFor();
        await page.goto(await service.consoleUrl("shop"));
        await form.getByRole("button", { name: "Save Slack" }).click();
        await form.getByText("Not saved yet").waitFor();
        assert.equal(await field.inputValue(), `${receiver.url}/typed`);
        await form.close();
    });

    it("the navigation leads to each page of the workspace, and marks it", async () => {
        await user.open(WORKSPACE);
        const navigation = page.getByRole("navigation", { name: "Workspace" });
        for (const name of ["Event types", "Notices", "Audit log", "Erase personal data", "Webhooks"]) {
            if (!["Notices", "Webhooks"].includes(name)) await navigation.getByText("More").click();
            await navigation.getByRole("link", { name }).click();
            await page.getByRole("heading", { level: 1, name }).waitFor();
            assert.equal(await navigation.locator("[aria-current]").textContent(), name);
            await user.checkPage(`general-${name.toLowerCase().replaceAll(" ", "-")}`);
        }
    });

    it("on a phone, the longest state stands beside the name of its webhook", async () => {
        receiver.status = 500;
        await service.publish("shop", { event_type: "order.paid", contact: { id: 7 } });
        await until("the webhook to be disabled", async () => (await service.api("GET", endpointPath.replace("/console", "/v1"))).disabled);
        for (const locale of ["es-ES", "en-GB"]) {
            const phone = await User.create(shared.browser, service, { locale, viewport: { width: 360, height: 740 } });
            await phone.open(await service.consoleUrl("shop"));
            await phone.checkPage(`general-phone-webhooks-${locale}`);
            await phone.open(endpointPath);
            const [name, state] = await Promise.all(["bdi", ".state"].map((part) => phone.page.locator(`#head h1 > ${part}`).boundingBox()));
            assert.ok(state.x >= name.x + name.width && name.width > 80, JSON.stringify({ name, state }));
            await phone.checkPage(`general-phone-disabled-${locale}`);
            await phone.close();
        }
    });

    it("without the preset, the event types have samples and schemas", async () => {
        const demo = await Service.dev();
        for (const [locale, width] of [["en-GB", 1200], ["es-ES", 1200], ["en-GB", 360], ["es-ES", 360]]) {
            const reader = await User.create(shared.browser, demo, { locale, viewport: { width, height: 800 } });
            await reader.open(await demo.consoleUrl("demo"));
            await reader.open("/console/workspaces/demo/event-types");
            assert.equal(await reader.page.locator("main section").count(), 9);
            const first = reader.page.locator("main section").first();
            for (const summary of await first.locator("summary").all()) await summary.click();
            const [sample, schema] = (await first.locator("pre").allTextContents()).map((text) => JSON.parse(text));
            assert.deepEqual(Object.keys(schema.properties).sort(), Object.keys(sample).sort());
            await reader.checkPage(`event-types-${locale}-${width}`);
            await reader.close();
        }
        await demo.stop();
    });
});

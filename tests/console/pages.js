// The pages in other languages, in dark mode, on a phone, with the keyboard, and with fewer permissions.
"use strict";

const assert = require("node:assert");
const { after, before, describe, it } = require("node:test");

const { User } = require("./rig/browser");
const { until } = require("./rig/process");
const { Receiver } = require("./rig/receiver");
const { Service } = require("./rig/service");

const LONG_URL = "https://hooks.example.com/a/very/long/path/with/many/segments/which/the/console/has/to/show/and-one-that-is-long";

module.exports = (shared) => describe("pages", { concurrency: false }, () => {
    let service, receiver, endpointPath, disabledPath;

    before(async () => {
        service = await Service.dev();
        receiver = await Receiver.start();
        const path = await service.putWorkspace("acme", { name: "Acme" });
        const { id } = await service.api("POST", `${path}/endpoints`, {
            url: receiver.url, events: ["*"], description: "Our CRM", headers: { "x-api-key": "a-secret" },
        });
        const { id: disabledId } = await service.api("POST", `${path}/endpoints`, {
            url: LONG_URL, events: ["message.sent", "contact.created"],
        });
        await service.api("POST", `${path}/endpoints/${disabledId}/disable`);
        for (const event_id of ["one", "two", "three"]) await service.publish("acme", { event_type: "message.received", event_id });
        // These events also wait at the disabled webhook.
        for (const event_id of ["waiting-1", "waiting-2"]) await service.publish("acme", { event_type: "message.sent", event_id });
        await until("the events to be delivered", () => receiver.requests.length >= 5);
        await service.putWorkspace("small", { plan: "basic" });
        endpointPath = `/console/workspaces/acme/endpoints/${id}`;
        disabledPath = `/console/workspaces/acme/endpoints/${disabledId}`;
    });
    after(async () => {
        await receiver?.stop();
        await service?.stop();
    });

    /** Checks all pages of a workspace. `name` is the prefix of the screenshots. */
    async function checkPages(name, options) {
        const user = await User.create(shared.browser, service, options);
        await user.open(await service.consoleUrl("acme"));
        const pages = [
            ["webhooks", "/console/workspaces/acme"],
            ["add", "/console/workspaces/acme/endpoints/new"],
            ["notices", "/console/workspaces/acme/notices"],
            ["erase", "/console/workspaces/acme/erase"],
            ["endpoint", endpointPath],
            ["attempts", `${endpointPath}/attempts`],
            ["queue", `${endpointPath}/queue`],
            ["dropped", `${endpointPath}/dropped`],
            ["test", `${endpointPath}/test`],
            ["settings", `${endpointPath}/settings`],
            ["activity", `${endpointPath}/activity`],
            ["edit", `${endpointPath}/edit`],
            ["rotate", `${endpointPath}/rotate-secret`],
            ["delete", `${endpointPath}/delete`],
            ["signatures", `${endpointPath}/signatures`],
            ["event", `${endpointPath}/events/one`],
            ["event-waiting", `${disabledPath}/events/waiting-2`],
            ["disabled", disabledPath],
            ["enable", `${disabledPath}/enable`],
        ];
        for (const [page, path] of pages) {
            assert.equal((await user.open(path)).status(), 200, path);
            await user.checkPage(`${name}-${page}`);
        }
        assert.equal((await user.open(`${endpointPath}/events/none`)).status(), 404);
        await user.checkPage(`${name}-unknown-event`);
        return user;
    }

    it("the console uses the browser's language until the user selects another", async () => {
        const user = await checkPages("spanish", { locale: "es-MX" });
        const { page } = user;
        await user.open("/console/workspaces/acme");
        assert.equal(await page.locator("html").getAttribute("lang"), "es");
        await page.getByRole("link", { name: "Añadir webhook" }).waitFor();
        await page.getByText("Nuevo mensaje saliente").first().waitFor();
        await page.getByRole("link", { name: "Añadir webhook" }).click();
        await page.getByLabel("URL del endpoint").fill("https://user:secret@hooks.example.com/");
        await page.locator("#url-check").getByText("no puede contener usuario ni contraseña").waitFor();
        await page.getByRole("button", { name: "Guardar" }).click();
        await page.locator("input[aria-invalid=true]").waitFor();
        await page.locator("#url-check").getByText("no puede contener usuario ni contraseña").waitFor();
        await user.checkPage("spanish-form-error");
        await user.open(`${endpointPath}/events/none`);
        await page.getByRole("alert").getByText("Este evento no existe o ya no se conserva.").waitFor();
        await user.open("/console/workspaces/acme");
        await page.getByRole("button", { name: "English" }).click();
        await page.getByRole("link", { name: "Add Webhook" }).waitFor();
        assert.equal(new URL(page.url()).pathname, "/console/workspaces/acme");
        await page.reload();
        assert.equal(await page.locator("html").getAttribute("lang"), "en", "the language is remembered");
        await user.close();
    });

    it("pages use the browser's colour scheme", async () => {
        await (await checkPages("dark", { colorScheme: "dark" })).close();
    });

    it("pages fit on a phone", async () => {
        await (await checkPages("phone", { viewport: { width: 360, height: 740 } })).close();
        const admin = await User.create(shared.browser, service, { viewport: { width: 360, height: 740 } });
        for (const page of ["demo", "trouble", "rejected", "workspaces"]) {
            await admin.open(`/console/${page}`);
            await admin.checkPage(`phone-${page}`);
        }
        await admin.close();
    });

    it("pages can be used with the keyboard", async () => {
        const user = await User.create(shared.browser, service);
        await user.open(await service.consoleUrl("acme"));
        await user.page.keyboard.press("Tab");
        await user.page.keyboard.press("Enter");
        assert.equal(await user.page.evaluate(() => document.activeElement.id), "content", "the first link skips to the content");
        await user.page.keyboard.press("Tab");
        const outline = await user.page.evaluate(() => getComputedStyle(document.activeElement).outlineStyle);
        assert.notEqual(outline, "none", "the focus is visible");
        await user.close();
    });

    it("read-only users see no actions, and their requests for changes are refused", async () => {
        const user = await User.create(shared.browser, service);
        const { page } = user;
        await user.open(await service.consoleUrl("acme", { readOnly: true }));
        for (const path of [
            "/console/workspaces/acme", endpointPath, `${endpointPath}/settings`, disabledPath, `${endpointPath}/events/one`,
            `${endpointPath}/dropped`,
        ]) {
            await user.open(path);
            await page.getByText("Read-only access").waitFor();
            assert.equal(await page.locator("main form[method=post], .actions .menu").count(), 0, path);
            for (const action of ["Enable", "Disable", "Edit", "Delete", "Resend", "Test"]) {
                assert.equal(await page.locator("main").getByRole("link", { name: action }).count(), 0, `${path}: ${action}`);
            }
        }
        await user.open(endpointPath);
        await user.checkPage("read-only");
        const csrf = await page.locator("input[name=csrf]").first().inputValue();
        const response = await page.request.post(`${service.url}${endpointPath}/disable`, { form: { csrf } });
        assert.equal(response.status(), 403);
        await user.close();
    });

    it("users cannot submit forms of another session or open other workspaces", async () => {
        const user = await User.create(shared.browser, service);
        await user.open(await service.consoleUrl("acme"));
        for (const csrf of ["", "AAAA"]) {
            const response = await user.page.request.post(`${service.url}${endpointPath}/disable`, { form: { csrf } });
            assert.equal(response.status(), 403, csrf);
        }
        for (const path of ["/console/workspaces/demo", "/console/workspaces", "/console/trouble", "/console/rejected"]) {
            assert.equal((await user.open(path)).status(), 403, path);
        }
        await user.close();
    });

    it("times are in the browser's time zone, with UTC in a tooltip", async () => {
        const user = await User.create(shared.browser, service, { timezoneId: "Asia/Kolkata" });
        const { page } = user;
        await user.open(await service.consoleUrl("acme"));
        await user.open(`${endpointPath}/attempts`);
        const time = page.locator("#rows time").first();
        const [text, utc, at] = await time.evaluate((element) => [element.textContent, element.title, element.dateTime]);
        assert.equal(utc, `${at.slice(0, 10)} ${at.slice(11, 19)} UTC`);
        const options = { timeZone: "Asia/Kolkata", timeStyle: "medium" };
        assert.ok(text.endsWith(new Intl.DateTimeFormat("en-GB", options).format(new Date(at))), `${text}, ${at}`);
        await page.getByText("Time zone: Asia/").waitFor();
        await user.close();
    });

    it("users can sort, page through and filter 100 webhooks", async () => {
        const path = await service.putWorkspace("many", { name: "Many" });
        for (let number = 0; number < 100; number += 1) {
            await service.api("POST", `${path}/endpoints`, { url: `https://hooks.example.com/customers/${number}/events`, events: ["*"] });
        }
        const user = await User.create(shared.browser, service);
        const { page } = user;
        await user.open(await service.consoleUrl("many"));
        assert.match(await page.title(), /Webhooks · Many/);
        await page.getByText("100 webhooks", { exact: true }).waitFor();
        await user.checkPage("many-webhooks");
        const names = () => page.locator(".rows tbody th").allTextContents();
        const heading = page.locator("thead").getByRole("link", { name: "Webhook" });
        await heading.click();
        await heading.click();
        await page.locator("th[aria-sort=descending]").waitFor();
        const first = await names();
        assert.match(first[0], /customers…?.*99/);
        await page.getByRole("link", { name: "Next" }).click();
        await page.getByRole("link", { name: "Previous" }).waitFor();
        assert.match((await names())[0], /customers…?.*76/);
        await user.checkPage("many-webhooks-sorted");
        await page.getByRole("link", { name: "Previous" }).click();
        await page.getByRole("link", { name: "Previous" }).waitFor({ state: "hidden" });
        assert.deepEqual(await names(), first);
        const originalSize = page.viewportSize();
        await page.setViewportSize({ width: 360, height: 740 });
        await heading.click();
        await page.locator("th[aria-sort=ascending]").waitFor();
        await page.setViewportSize(originalSize);
        await page.getByRole("searchbox").fill("customers/42");
        await page.getByRole("button", { name: "Filter" }).click();
        await page.getByText("1 of 100 webhooks").waitFor();
        assert.equal(await page.locator(".rows tbody tr").count(), 1);
        await page.getByLabel("Status").selectOption({ label: "Failing" });
        await page.getByRole("button", { name: "Filter" }).click();
        await page.getByText("No webhooks match these filters").waitFor();
        await user.checkPage("many-webhooks-no-match");
        await user.close();
    });

    it("users see when their plan does not include webhooks", async () => {
        const user = await User.create(shared.browser, service);
        await user.open(await service.consoleUrl("small"));
        await user.page.getByText("This plan does not include webhooks").waitFor();
        await user.checkPage("plan-without-webhooks");
        await user.close();
    });
});

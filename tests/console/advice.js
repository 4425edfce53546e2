// A customer who is no developer follows the advice: from the e-mail, only the main button of each page is pressed.
"use strict";

const assert = require("node:assert");
const { after, before, describe, it } = require("node:test");

const { User } = require("./rig/browser");
const { Mailbox } = require("./rig/mailbox");
const { until } = require("./rig/process");
const { Receiver } = require("./rig/receiver");
const { Service } = require("./rig/service");

const PHONE = { width: 375, height: 667 };
const LANGUAGES = {
    en: {
        viewport: PHONE, disabled: /^Webhook disabled/, missing: /^Webhook missing events/, accept: "Count 302 as delivered",
        changeUrl: "Change URL", save: "Save", test: "Test", enable: "Enable", resend: "Resend", check: "First check that",
        hasThem: "probably already has", stopped: "probably stopped", nothing: "nothing at this URL",
        send: "Send test event", goOn: "Continue the repair",
    },
    es: {
        viewport: { width: 1280, height: 800 }, disabled: /^Webhook deshabilitado/, missing: /^Webhook con eventos descartados/,
        accept: "Contar 302 como entregado", changeUrl: "Cambiar URL", save: "Guardar", test: "Probar", enable: "Habilitar",
        resend: "Reenviar", check: "Primero comprueba", hasThem: "ya tenga los eventos", stopped: "esté detenida", nothing: "no hay nada",
        send: "Enviar", goOn: "Continuar la reparación",
    },
};

module.exports = (shared) => describe("advice", { concurrency: false }, () => {
    let mailbox, service;

    before(async () => {
        mailbox = await Mailbox.start();
        service = await Service.serve({
            RECADERO_RETRY_DELAYS: "100ms,100ms,100ms",
            RECADERO_QUOTA_LIMIT: "12",
            RECADERO_SMTP_URL: mailbox.url,
            RECADERO_MAIL_FROM: "webhooks@platform.example",
        });
    });
    after(async () => {
        await service?.stop();
        await mailbox?.stop();
    });

    /** A workspace and its owner, who is signed in. */
    async function customer(test, name, locale) {
        const id = `${name}-${locale}`;
        const user = await User.create(shared.browser, service, { locale, viewport: LANGUAGES[locale].viewport });
        test.after(() => user.close());
        const { page } = user;
        const workspace = await service.putWorkspace(id, { name: "Acme", locale, notify: [`owner@${id}.example`] });
        await user.open(await service.consoleUrl(id));
        let step = 0;
        return {
            page,
            async receiver(answer) {
                const receiver = Object.assign(await Receiver.start(), answer);
                test.after(() => receiver.stop());
                return receiver;
            },
            add: (description, receiver, events = ["*"]) => service.api("POST", `${workspace}/endpoints`, { description, url: receiver.url, events }),
            async publish(count, type = "message.received") {
                const ids = [];
                while (ids.length < count) ids.push(await service.publish(id, { event_type: type }));
                return ids;
            },
            /** Reads an e-mail on a phone, and presses its button, which must be on the first screen. */
            async followMail(subject) {
                const mail = await until("the e-mail", async () => (await mailbox.read(`owner@${id}.example`)).find((it) => subject.test(it.subject)));
                const size = page.viewportSize();
                await page.goto("about:blank");
                await page.setViewportSize(PHONE);
                await page.setContent(mail.html);
                await user.screenshot(`${id}-${step++}-mail`);
                const button = page.getByRole("link").first();
                const { y, height } = await button.boundingBox();
                assert.ok(y + height <= PHONE.height, `the button ends at ${y + height} px`);
                await page.setViewportSize(size);
                await Promise.all([page.waitForEvent("load"), button.click()]);
            },
            async press(label) {
                const button = page.locator("main .main");
                await button.filter({ hasText: label }).waitFor();
                assert.equal(await button.count(), 1, "a page recommends one step");
                await user.checkPage(`${id}-${step++}`);
                await Promise.all([page.waitForEvent("load"), button.click()]);
            },
            async finish() {
                await page.locator("#live .story.healthy").waitFor();
                await user.checkPage(`${id}-${step++}-done`);
                assert.equal(await page.locator("main .main").count(), 0);
            },
        };
    }

    const idsOf = (receiver) => receiver.requests.map(({ headers }) => headers["webhook-id"]);
    const withoutTests = (ids) => ids.filter((id) => !id.startsWith("test-"));

    for (const [locale, words] of Object.entries(LANGUAGES)) {
        it(`accepts the redirect of a Google script (${locale})`, async (test) => {
            const owner = await customer(test, "sheet", locale);
            // The headers that come first would fill the room that the log has for them. The redirect is never followed.
            const policies = Object.fromEntries([1, 2, 3, 4, 5, 6].map((number) => [`policy-${number}`, "x".repeat(200)]));
            const responseHeaders = { ...policies, location: "https://script.googleusercontent.com/macros/echo?user_content_key=once" };
            const sheet = await owner.receiver({ status: 302, responseHeaders, responseBody: "<HTML><HEAD><TITLE>Moved Temporarily</TITLE>" });
            await owner.add("Sheet", sheet);
            await owner.publish(5);
            await owner.followMail(words.disabled);
            await owner.page.getByText(words.check).waitFor();
            await owner.press(words.accept);
            await owner.press(words.enable);
            await owner.page.getByText(words.hasThem).waitFor();
            await owner.press(words.enable);
            const [later] = await owner.publish(1);
            await until("the new event", () => idsOf(sheet).includes(later));
            await owner.finish();
            assert.equal(idsOf(sheet).filter((id) => id === later).length, 1);
        });

        it(`leads from an outage's first e-mail to the repair (${locale})`, async (test) => {
            const owner = await customer(test, "outage", locale);
            const server = await owner.receiver({ status: 503, responseBody: "Service Unavailable" });
            await owner.add("CRM", server);
            const published = await owner.publish(2);
            await until("both events to fail", () => server.requests.length === 8);
            await owner.followMail(words.missing);
            await owner.page.getByText(words.stopped).waitFor();
            await owner.press(words.test);
            server.status = 200;
            await owner.press(words.test);
            await owner.press(words.resend);
            await owner.press(words.resend);
            await until("the events", () => withoutTests(server.deliveredIds()).length === 2);
            await owner.finish();
            assert.deepEqual(withoutTests(server.deliveredIds()), published);
        });

        it(`follows a server that has moved (${locale})`, async (test) => {
            const owner = await customer(test, "moved", locale);
            await owner.add("CRM", await owner.receiver({ status: 404, responseBody: "Not Found" }));
            const server = await owner.receiver({});
            const published = await owner.publish(5);
            await owner.followMail(words.disabled);
            await owner.press(words.changeUrl);
            await owner.page.locator("#url").fill(server.url);
            await owner.press(words.save);
            assert.equal(await owner.page.getByText(words.nothing).count(), 0);
            await owner.press(words.test);
            await owner.press(words.enable);
            await owner.press(words.enable);
            await until("the events", () => withoutTests(server.deliveredIds()).length === 5);
            await owner.finish();
            assert.deepEqual(withoutTests(server.deliveredIds()), published);
        });

        it(`names the webhook that has used up the quota (${locale})`, async (test) => {
            const owner = await customer(test, "bystander", locale);
            const staging = await owner.receiver({ status: 500 });
            const production = await owner.receiver({});
            await owner.add("Staging", staging, ["contact.created"]);
            await owner.add("Production", production, ["message.received"]);
            const published = await owner.publish(1);
            await until("a delivery", () => production.deliveredIds().length === 1);
            Object.assign(production, { status: 503, responseBody: "Service Unavailable" });
            await owner.publish(3, "contact.created");
            await until("the quota to be used up", async () => (await service.api("GET", `/v1/workspaces/bystander-${locale}/quota`)).used === 12);
            published.push(...await owner.publish(1));
            await owner.followMail(words.disabled);
            production.status = 200;
            await owner.page.locator(".repair").getByRole("link", { name: "Staging" }).waitFor();
            assert.equal(await owner.page.getByText(words.stopped).count(), 0);
            await owner.press(words.test);
            await owner.press(words.enable);
            await owner.press(words.enable);
            await owner.finish();
            await owner.page.locator(".note.warn").getByRole("link", { name: "Staging" }).waitFor();
            assert.deepEqual(withoutTests(production.deliveredIds()), published);
        });

        it(`tests an unchanged URL, and doubts a web page (${locale})`, async (test) => {
            const owner = await customer(test, "same", locale);
            const server = await owner.receiver({ status: 404, responseBody: "Not Found" });
            await owner.add("Zap", server);
            await owner.publish(5);
            await owner.followMail(words.disabled);
            await owner.press(words.changeUrl);
            await owner.press(words.save);
            await owner.press(words.send);
            Object.assign(server, { status: 200, responseBody: "<!DOCTYPE html><title>Done</title>" });
            for (const label of [words.changeUrl, words.save, words.send, words.goOn]) await owner.press(label);
            for (const _ of ["overview", "confirmation"]) {
                await owner.page.locator("b", { hasText: words.check }).waitFor();
                await owner.press(words.enable);
            }
            await until("the events", () => withoutTests(server.deliveredIds()).length === 5);
        });
    }
});

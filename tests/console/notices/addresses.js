// A customer adds an address for notices after adding a webhook, and confirms it on a phone without a session.
"use strict";

const assert = require("node:assert");
const { after, before, describe, it } = require("node:test");

const { User } = require("../rig/browser");
const { Mailbox } = require("../rig/mailbox");
const { until } = require("../rig/process");
const { Service } = require("../rig/service");

const PHONE = { width: 375, height: 700 };

const CUSTOMERS = [
    { language: "en", options: {}, add: "Add address", added: /gets notices once you confirm it/, invalid: /Enter one e-mail address/, confirm: "Confirm address", done: "Address confirmed" },
    { language: "es", options: { locale: "es-ES", viewport: PHONE }, add: "Añadir dirección", added: /en cuanto la confirmes/, invalid: /Escribe una sola/, confirm: "Confirmar dirección", done: "Dirección confirmada" },
];

module.exports = (shared) => describe("addresses for notices", { concurrency: false }, () => {
    let mailbox, service;

    before(async () => {
        mailbox = await Mailbox.start();
        service = await Service.serve({ RECADERO_SMTP_URL: mailbox.url, RECADERO_MAIL_FROM: "hooks@platform.test" });
    });
    after(async () => {
        await service?.stop();
        await mailbox?.stop();
    });

    /** Adds a webhook to a new workspace without recipients. The user is then on its first page. */
    async function addWebhook(workspace, locale, options) {
        await service.putWorkspace(workspace, { name: "Acme", notify: [], locale });
        const user = await User.create(shared.browser, service, options);
        await user.open(await service.consoleUrl(workspace));
        await user.open(`/console/workspaces/${workspace}/endpoints/new`);
        await user.page.locator("#url").fill("http://127.0.0.1:9/");
        await user.page.locator("[name=events][value='message.sent']").check();
        await user.page.locator("#url").press("Enter");
        await user.page.locator("#recipient").waitFor();
        return user;
    }

    for (const { language, options, add, added, invalid, confirm, done } of CUSTOMERS) {
        it(`a customer adds an address, keeps the secret in view, and confirms on a phone (${language})`, async () => {
            const address = `ana.${language}@a-long-name-of-a-company.example`;
            const user = await addWebhook(language, language, options);
            const { page } = user;
            await page.locator("#address").fill("ana..ruiz@acme.example");
            await page.getByRole("button", { name: add }).click();
            await page.getByText(invalid).waitFor();
            await user.checkPage(`address-ask-${language}`);
            await page.locator("#address").fill(address);
            await page.getByRole("button", { name: add }).click();
            await page.getByText(added).waitFor();
            assert.match(await page.locator("#secret").textContent(), /^whsec_/);
            await user.checkPage(`address-added-${language}`);

            await until("the e-mail", async () => (await mailbox.read(address)).length === 1);
            const phone = await User.create(shared.browser, service, { ...options, viewport: PHONE });
            await phone.page.setContent((await mailbox.read(address))[0].html);
            await phone.screenshot(`address-mail-${language}`);
            await phone.page.getByRole("link", { name: confirm }).click();
            await phone.page.getByRole("button", { name: confirm }).waitFor();
            await phone.checkPage(`address-confirm-${language}`);
            await user.open(`/console/workspaces/${language}/notices`);
            await page.locator(".addresses .state.warn").waitFor();
            await user.checkPage(`address-unconfirmed-${language}`);
            await phone.page.getByRole("button", { name: confirm }).click();
            await phone.page.getByRole("heading", { name: done }).waitFor();
            await phone.checkPage(`address-done-${language}`);

            await page.reload();
            await page.locator(".addresses .state.good").waitFor();
            await page.locator(".addresses button.danger").click();
            await page.locator("#message").waitFor();
            assert.equal((await phone.page.reload()).status(), 404);
            await phone.checkPage(`address-invalid-${language}`);
            await Promise.all([user.close(), phone.close()]);
        });
    }

    it("without scripts, the form leads to the page of notices", async () => {
        const user = await addWebhook("plain", "en", { javaScriptEnabled: false });
        await user.page.getByLabel("E-mail address").fill("bo@acme.example");
        await user.page.getByRole("button", { name: "Add address" }).click();
        await user.page.getByRole("button", { name: "Send link again" }).waitFor();
        await user.close();
    });
});

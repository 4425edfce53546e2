// Support finds out why a webhook fails without seeing its secrets, and credentials move only if their owner says so.
"use strict";

const assert = require("node:assert");
const { after, before, describe, it } = require("node:test");

const { User } = require("../rig/browser");
const { until } = require("../rig/process");
const { Receiver } = require("../rig/receiver");
const { Service } = require("../rig/service");

const WORDS = {
    en: {
        search: "Customer, webhook or event", hidden: "does not include the response", url: "Endpoint URL", save: "Save",
        move: "Send them to", remove: "Remove them", choose: "Choose whether the new address", fixed: "can change the URL",
    },
    es: {
        search: "Cliente, webhook o evento", hidden: "no incluye la respuesta", url: "URL del endpoint", save: "Guardar",
        move: "Enviarlas a", remove: "Eliminarlas", choose: "Elige si la nueva dirección", fixed: "puede cambiar la URL",
    },
};
const CREDENTIALS = { headers: { "X-Api-Key": "k3y-4711" }, auth: { type: "basic", username: "ana", password: "s3cret" } };

module.exports = (shared) => describe("secrets", { concurrency: false }, () => {
    let service, receiver, other, workspace;

    const add = async (events, settings = {}) => {
        const url = `${receiver.url}?code=T0KEN`;
        const { id } = await service.api("POST", `${workspace}/endpoints`, { url, events, ...CREDENTIALS, ...settings });
        return { api: `${workspace}/endpoints/${id}`, page: `/console/workspaces/acme/endpoints/${id}` };
    };
    const signIn = async (options, scopes) => {
        const user = await User.create(shared.browser, service, options);
        await user.open((await service.api("POST", `${workspace}/tokens`, { scopes })).console_url);
        return user;
    };

    before(async () => {
        service = await Service.serve({ RECADERO_RETRY_DELAYS: "1h" });
        [receiver, other] = [await Receiver.start(), await Receiver.start()];
        Object.assign(receiver, { status: 401, responseBody: "k3y-4711 may not post 555-0100 to /hook?code=T0KEN" });
        workspace = await service.putWorkspace("acme", { name: "Acme" });
        const { api } = await add(["message.sent"], { description: "CRM" });
        await service.api("POST", `${workspace}/events`, { event_type: "message.sent", phone: "555-0100" });
        await until("the attempt to fail", async () => (await service.api("GET", api)).last_attempt);
    });
    after(async () => {
        await receiver?.stop();
        await other?.stop();
        await service?.stop();
    });

    for (const [language, words] of Object.entries(WORDS)) {
        it(`support sees the status, the cause and the advice, in ${language}`, async () => {
            const user = await User.create(shared.browser, service, { locale: language });
            const { page } = user;
            await user.open("/console/sign-in");
            await page.getByLabel("Token").fill((await service.api("POST", "/v1/staff-tokens", { name: "Support" })).token);
            await page.getByLabel("Token").press("Enter");
            await page.getByLabel(words.search).fill("CRM");
            await page.getByLabel(words.search).press("Enter");
            // The search opens its only result.
            for (const [name, path] of [["webhook", /\/endpoints\/\w+$/], ["attempt", /\/events\//]]) {
                if (name === "attempt") await page.locator(".evidence a").click();
                await page.waitForURL(path);
                await page.getByText(words.hidden).waitFor();
                assert.match(await page.locator("main").innerText(), /401/);
                assert.doesNotMatch(await page.content(), /k3y-4711|555-0100|T0KEN|%E2%80%A6/);
                await user.checkPage(`secrets-support-${name}-${language}`);
            }
            assert.equal(await page.locator(".explanation dd").count(), 2);
            await user.close();
        });

        it(`the form asks about credentials as the URL is typed, in ${language}`, async () => {
            const user = await signIn({ locale: language });
            const { page } = user;
            for (const [answer, headers] of [[words.move, ["x-api-key"]], [words.remove, []]]) {
                const endpoint = await add(["comment.created"]);
                await user.open(`${endpoint.page}/edit`);
                await page.getByLabel(words.url).fill(other.url);
                await page.getByLabel(answer).check();
                await user.checkPage(`secrets-move-${language}`);
                await page.getByRole("button", { name: words.save }).click();
                await page.waitForURL("**/settings");
                const saved = await service.api("GET", endpoint.api);
                assert.deepEqual([saved.url, saved.headers, saved.auth !== null], [other.url, headers, headers.length > 0]);
            }
            await user.close();
        });

        it(`a user who reads no payloads can change all but the URL, in ${language}`, async () => {
            const user = await signIn({ locale: language }, ["endpoints:write"]);
            const { page } = user;
            assert.equal(await page.locator("a[href$='/endpoints/new']").count(), 0);
            await user.open(`${(await add(["comment.created"])).page}/edit`);
            await page.getByText(words.fixed).waitFor();
            assert.ok(!(await page.getByLabel(words.url).isEditable()));
            await user.checkPage(`secrets-fixed-url-${language}`);
            await page.getByRole("button", { name: words.save }).click();
            await page.waitForURL("**/settings");
            await user.close();
        });
    }

    it("without scripts, the form returns with the question", async () => {
        const words = WORDS.en;
        const user = await signIn({ locale: "en", javaScriptEnabled: false });
        const { page } = user;
        const endpoint = await add(["comment.created"]);
        await user.open(`${endpoint.page}/edit`);
        await page.getByLabel(words.url).fill(other.url);
        await page.getByRole("button", { name: words.save }).click();
        await page.getByText(words.choose).waitFor();
        await user.screenshot("secrets-move-returned");
        await page.getByLabel(words.move).check();
        await page.getByRole("button", { name: words.save }).click();
        await page.waitForURL("**/settings");
        assert.deepEqual((await service.api("GET", endpoint.api)).headers, ["x-api-key"]);
        await user.close();
    });
});

// The help article's story, with `recadero serve`, Redis, RabbitMQ, an archive and an SMTP server: a customer connects a webhook, its
// receiver breaks, an e-mail comes, the customer signs in at the platform and presses Enable, and the receiver has everything.
"use strict";

const assert = require("node:assert");
const { after, before, describe, it } = require("node:test");

const { serveWithArchive } = require("./rig/archived_service");
const { User } = require("./rig/browser");
const { Mailbox } = require("./rig/mailbox");
const { Platform } = require("./rig/platform");
const { until } = require("./rig/process");
const { Receiver } = require("./rig/receiver");

/** The default quota is exceeded by failure 31: seven events have then had their four attempts. */
const [EVENTS, DROPPED, WAITING] = [25, 7, 18];
const PASSWORD = "known only to the platform";
const ERROR_TEXT = "Internal Server Error\n  could not connect to <b>database</b> \"orders\"\n  at OrderStore.save (store.js:41)";

const ENGLISH = {
    connect: "Connect", url: "Endpoint URL", event: "New Incoming Message", save: "Save", enable: "Enable",
    waitingForEvents: "Waiting for the first event", disabledMail: /disabled/, disabled: "We disabled this webhook",
    cause: "Your server answered 500", action: "Action", healthy: "Events are being delivered",
    all: /Everything it missed: 25 events\s*7 dropped and 18 waiting/,
    result: "Webhook enabled. 7 dropped events included. The first event was delivered.",
};
const SPANISH = {
    connect: "Conectar", url: "URL del endpoint", event: "Nuevo mensaje entrante", save: "Guardar", enable: "Habilitar",
    waitingForEvents: "A la espera del primer evento", disabledMail: /deshabilit/i, disabled: "Deshabilitamos este webhook",
    cause: "Tu servidor respondió 500", action: "Acción", healthy: "Los eventos se entregan con normalidad",
    all: /Todo lo que se perdió: 25 eventos\s*7 descartados y 18 en espera/,
    result: "Webhook habilitado. 7 eventos descartados incluidos. El primer evento se ha entregado.",
};

const CUSTOMERS = [
    {
        id: "tienda", name: "Tienda Sol", language: "es", words: SPANISH, how: "in Spanish on a phone",
        options: { locale: "es-ES", viewport: { width: 390, height: 740 } },
    },
    {
        id: "acme", name: "Acme", language: "en", words: ENGLISH, how: "in English on a desktop",
        options: { viewport: { width: 1200, height: 800 } },
    },
    {
        id: "plain", name: "Plain", language: "en", words: ENGLISH, how: "without JavaScript",
        options: { javaScriptEnabled: false },
    },
];

module.exports = (shared) => describe("an outage", { concurrency: false }, () => {
    let mailbox, platform, service;

    before(async () => {
        mailbox = await Mailbox.start();
        platform = await Platform.start((workspace, body) => service.api("POST", `/v1/workspaces/${workspace}/tokens`, body));
        service = await serveWithArchive({
            RECADERO_RETRY_DELAYS: "100ms,100ms,100ms",
            RECADERO_SMTP_URL: mailbox.url,
            RECADERO_MAIL_FROM: "webhooks@platform.example",
            RECADERO_CONSOLE_SIGN_IN_URL: platform.signInUrl,
        });
    });
    after(async () => {
        await service?.stop();
        await mailbox?.stop();
        await platform?.stop();
    });

    for (const { id, name, language, words, how, options } of CUSTOMERS) describe(how, { concurrency: false }, () => {
        const address = `owner@${id}.example`;
        const eventIds = Array.from({ length: EVENTS }, (_, index) => `msg_${1001 + index}`);
        let receiver, user, endpointPath, mailText;
        const endpoint = () => service.api("GET", endpointPath.replace("/console", "/v1"));
        const figure = async (which) => Number(await user.page.locator(`#${which} > dd`).first().textContent());

        /** Checks the page in both colour schemes. */
        async function checkPage(step) {
            await user.checkPage(`story-${id}-${step}`);
            await user.page.emulateMedia({ colorScheme: "dark" });
            await user.checkPage(`story-${id}-${step}-dark`);
            await user.page.emulateMedia({ colorScheme: "light" });
        }

        async function assertOnFirstScreen(locator) {
            // An element that an update has just replaced has no box.
            const { y, height } = await until(`the box of ${locator}`, () => locator.boundingBox());
            assert.ok(y + height <= user.page.viewportSize().height, `${locator} ends at ${y + height} px`);
        }

        before(async () => {
            receiver = await Receiver.start();
            await service.putWorkspace(id, { name, locale: language, notify: [address] });
            platform.users.set(address, { password: PASSWORD, workspace: id });
            user = await User.create(shared.browser, service, options);
        });
        after(async () => {
            await user?.close();
            await receiver?.stop();
        });

        it("the customer connects a webhook", async () => {
            const { page } = user;
            await user.open(await service.consoleUrl(id));
            await checkPage("connect");
            await page.getByRole("link", { name: words.connect }).click();
            await page.getByLabel(words.url).fill(receiver.url);
            await page.locator("[name=description]").fill("CRM");
            await page.getByRole("checkbox", { name: words.event }).check();
            await checkPage("add");
            await page.getByRole("button", { name: words.save }).click();
            await page.waitForURL(/\/created$/);
            await checkPage("added");
            endpointPath = new URL(page.url()).pathname.replace(/\/created$/, "");
            await user.open(endpointPath);
            await page.getByRole("heading", { name: words.waitingForEvents }).waitFor();
            await checkPage("new");
        });

        it("the receiver fails, and the e-mail's button leads through the platform's sign-in page to the webhook", async () => {
            Object.assign(receiver, { status: 500, responseBody: ERROR_TEXT });
            await service.amqp(async (channel) => {
                for (const event_id of eventIds) {
                    const body = JSON.stringify({ event_id, event_type: "message.received", contact: { id: 7 } });
                    channel.publish("recadero.events", "message.received", Buffer.from(body), {
                        persistent: true, messageId: event_id, headers: { workspace_id: id },
                    });
                }
                await channel.waitForConfirms();
            });
            const isAboutDisabling = ({ subject, html }) => words.disabledMail.test(subject) && html.includes(String(WAITING));
            const mail = await until("the e-mail", async () => (await mailbox.read(address)).findLast(isAboutDisabling));
            await user.context.clearCookies();
            await user.page.close();
            user.page = await user.context.newPage();
            await user.page.setContent(mail.html);
            await user.screenshot(`story-${id}-mail`);
            mailText = await user.page.locator("body").innerText();
            await user.page.locator(`a[href*="${endpointPath}"]`).first().click();
            await user.page.getByRole("heading", { name: "Sign in to the platform" }).waitFor();
            const query = Object.fromEntries(new URL(user.page.url()).searchParams);
            assert.deepEqual(query, { workspace: id, page: endpointPath });
            const sessions = (await user.context.cookies()).filter((cookie) => cookie.name.includes("session"));
            assert.deepEqual(sessions, [], "the link alone grants no access");
            await user.page.getByLabel("Address").fill(address);
            await user.page.getByLabel("Password").fill(PASSWORD);
            await user.page.getByRole("button", { name: "Continue" }).click();
            await user.page.waitForURL(`${service.url}${endpointPath}`);
            const [entry] = (await service.api("GET", `/v1/audit?workspace=${id}&action=signed_in`)).data;
            assert.equal(entry.actor.token, address, "the platform has signed the user in");
            user.recordProblems();
        });

        it("the e-mail says what waits and what was dropped", () => {
            for (const count of [DROPPED, WAITING]) assert.match(mailText, new RegExp(`\\b${count}\\s+(\\w+ )?(event|dropped)`, "i"));
        });

        it("the overview and the list say what happened, what waits and what was dropped", async () => {
            const { page } = user;
            await page.getByRole("heading", { name: words.disabled }).waitFor();
            await page.locator(".story").getByText(words.cause).waitFor();
            assert.equal(await page.locator(".story pre").innerText(), ERROR_TEXT);
            assert.deepEqual([await figure("dropped"), await figure("waiting")], [DROPPED, WAITING]);
            await assertOnFirstScreen(page.getByRole("link", { name: words.enable }));
            await assertOnFirstScreen(page.locator(".story pre"));
            await checkPage("disabled");
            await user.open(`/console/workspaces/${id}`);
            assert.deepEqual(await page.locator(".rows td.number b").allTextContents(), [`${WAITING}`, `${DROPPED}`]);
            await assertOnFirstScreen(page.locator(`td[data-label="${words.action}"]`).getByRole("link", { name: words.enable }));
            await checkPage("list");
        });

        it("after Enable, the receiver has all events, once each, in order, and nothing else", async () => {
            const { page } = user;
            Object.assign(receiver, { status: 200, responseBody: "thank you" });
            const requestsBeforeEnabling = receiver.requests.length;
            await page.getByRole("link", { name: words.enable }).click();
            assert.ok(await page.getByRole("radio", { name: words.all }).isChecked());
            await checkPage("enable");
            await page.getByRole("button", { name: words.enable }).click();
            assert.equal(await page.locator("#message").textContent(), words.result);
            await checkPage("enabled");
            await until("the queue to be empty", async () => (await endpoint()).backlog.events === 0);
            const idsOf = (requests) => requests.map(({ headers }) => headers["webhook-id"]);
            assert.deepEqual(idsOf(receiver.requests.slice(requestsBeforeEnabling)), eventIds);
            assert.deepEqual(receiver.deliveredIds(), eventIds);
            assert.deepEqual(idsOf(receiver.requests).filter((event) => !eventIds.includes(event)), []);
            await user.open(endpointPath);
            await page.getByRole("heading", { name: words.healthy }).waitFor();
            assert.deepEqual([await figure("delivered"), await figure("dropped"), await figure("waiting")], [EVENTS, 0, 0]);
            await checkPage("healthy");
        });
    });
});

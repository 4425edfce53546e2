// A customer pastes the URL of a Slack channel. A private name server leads its host to an imitation on loopback.
"use strict";

const assert = require("node:assert");
const dgram = require("node:dgram");
const { after, before, describe, it } = require("node:test");

const { User } = require("./rig/browser");
const { until } = require("./rig/process");
const { Receiver } = require("./rig/receiver");
const { Service } = require("./rig/service");

/** Gives every name the address 127.0.0.1, and no other record. */
async function startNameServer() {
    const socket = dgram.createSocket("udp4", (query, { port, address }) => {
        const question = query.subarray(12, query.indexOf(0, 12) + 5);
        const isForAddress = question.at(-3) === 1;
        const header = [query[0], query[1], 0x81, 0x80, 0, 1, 0, Number(isForAddress), 0, 0, 0, 0];
        const answer = isForAddress ? [0xc0, 12, 0, 1, 0, 1, 0, 0, 0, 60, 0, 4, 127, 0, 0, 1] : [];
        socket.send(Buffer.from([...header, ...question, ...answer]), port, address);
    });
    await new Promise((resolve) => socket.bind(0, "127.0.0.1", resolve));
    return socket;
}

module.exports = (shared) => describe("chat", { concurrency: false }, () => {
    let names, service, channel, user, page, url, endpoints;
    const lastText = () => JSON.parse(channel.requests.at(-1).body).text;
    const checkPage = async (name) => {
        await user.checkPage(name);
        const size = page.viewportSize();
        for (const width of [375, 1280]) {
            await page.setViewportSize({ ...size, width });
            await user.screenshot(`${name}-${width}`);
        }
        await page.setViewportSize(size);
    };

    before(async () => {
        names = await startNameServer();
        service = await Service.serve({
            RECADERO_NAME_SERVERS: `127.0.0.1:${names.address().port}`,
            RECADERO_VERIFY_URLS: "true",
            RECADERO_CHAT_LINK: "https://app.example/{workspace}/inbox/{contact.id}",
        });
        channel = Object.assign(await Receiver.start(), { responseBody: "ok" });
        const { port } = new URL(channel.url);
        await service.api("POST", `${await service.putWorkspace("other")}/endpoints`, { url: `http://chat.test:${port}/`, events: ["*"] });
        assert.equal(channel.requests.length, 1, "the private name server must be in use before a real name is");
        url = `http://hooks.slack.com:${port}/services/T0/B0/invented`;
        endpoints = `${await service.putWorkspace("acme")}/endpoints`;
        user = await User.create(shared.browser, service);
        page = user.page;
        await user.open(await service.consoleUrl("acme"));
    });
    after(async () => {
        await user?.close();
        await channel?.stop();
        await service?.stop();
        names?.close();
    });

    it("a pasted URL gets a preview, a test message and then real ones", async () => {
        await user.open("/console/workspaces/acme/endpoints/new");
        await page.locator("#url").fill(url);
        await page.getByText("What your team sees in Slack").waitFor();
        assert.equal(await page.getByLabel("Format").inputValue(), "slack");
        await page.getByRole("checkbox", { name: "New Incoming Message" }).check();
        await page.getByText('Ana Lim on Facebook: "hi"').waitFor();
        await page.getByText("https://app.example/acme/inbox/1").waitFor();
        await page.getByText("This channel gets at most 1 event per second").waitFor();
        await checkPage("chat-form");
        await page.getByLabel("Language of the messages").selectOption("es");
        await page.getByText('Ana Lim por Facebook: "hi"').waitFor();
        await page.getByRole("button", { name: "Save" }).click();
        await page.getByText("Check that it works").waitFor();
        await checkPage("chat-added");
        await page.getByRole("button", { name: "Post a test message" }).click();
        await page.locator("#result").waitFor();
        await checkPage("chat-tested");
        assert.equal(lastText(), 'Prueba con datos inventados · Nuevo mensaje entrante · Ana Lim por Facebook: "hi"');
        await service.publish("acme", { event_type: "message.received", contact: { id: 2, firstName: "Eva" } });
        await until("the message to arrive", async () => lastText() === "Nuevo mensaje entrante · Eva\nhttps://app.example/acme/inbox/2");
    });

    it("a deleted channel is explained", async () => {
        Object.assign(channel, { status: 404, responseBody: "no_service" });
        await service.publish("acme", { event_type: "message.received" });
        const first = async () => (await service.api("GET", endpoints)).data[0];
        await until("the webhook to be disabled", async () => (await first()).disabled);
        await user.open(`/console/workspaces/acme/endpoints/${(await first()).id}`);
        await page.getByText("its channel is not available").first().waitFor();
        await page.getByText("Everyone in the channel can see it").waitFor();
        await checkPage("chat-deleted");
        await page.getByRole("link", { name: "Paste a new URL" }).click();
        await page.getByText("What your team sees in Slack").waitFor();
    });

    it("a channel that refuses JSON is offered its format", async () => {
        Object.assign(channel, { status: 400, responseBody: "no_text" });
        // An import needs no verification, like a webhook from before the operator required it.
        const { id } = await service.api("POST", endpoints, { url, events: ["*"], external_id: "old" });
        await service.publish("acme", { event_type: "contact.created" });
        await until("the refusal", async () => (await service.api("GET", `${endpoints}/${id}`)).last_attempt);
        await user.open(`/console/workspaces/acme/endpoints/${id}`);
        await page.getByText("This URL belongs to a chat service").waitFor();
        await checkPage("chat-offer");
        await page.getByRole("link", { name: "Send readable messages to Slack" }).click();
        await page.getByRole("button", { name: "Save" }).click();
        await page.getByText("The settings have changed since the last failure").waitFor();
        assert.equal((await service.api("GET", `${endpoints}/${id}`)).format, "slack");
    });

    it("the form asks what a flow wants", async () => {
        await user.open("/console/workspaces/acme/endpoints/new");
        await page.locator("#url").fill(url.replace("hooks.slack.com", "prod-1.westus.logic.azure.com"));
        await page.getByText("This is the URL of a flow").waitFor();
        await page.locator("#format option:checked", { hasText: "Choose" }).waitFor({ state: "attached" });
        await checkPage("chat-flow");
        await page.getByLabel("Format").selectOption("teams");
        await page.getByText("What your team sees in Microsoft Teams").waitFor();
        assert.equal(await page.getByLabel("Format").inputValue(), "teams");
    });

    it("the choice of JSON stays", async () => {
        await user.open("/console/workspaces/acme/endpoints/new");
        await page.locator("#url").fill(url);
        await page.locator(".chat-message").waitFor();
        await page.getByLabel("Format").selectOption("json");
        await page.locator(".chat-message").waitFor({ state: "detached" });
        assert.equal(await page.getByLabel("Format").inputValue(), "json");
    });
});

// The data that both programs show. The old program writes it, and then the clock stops.
//
// Rejected: a store for each program. Ids, times, durations and charts would differ, and would have to be hidden.
"use strict";

const { execFileSync } = require("node:child_process");
const fs = require("node:fs");
const path = require("node:path");
const { pathToFileURL } = require("node:url");

const { Clock } = require("../rig/clock");
const { TOP, until } = require("../rig/process");
const { Receiver } = require("../rig/receiver");
const { Service } = require("../rig/service");

const WORKSPACE = "/v1/workspaces/acme";

function sample(type, id) {
    const event = JSON.parse(fs.readFileSync(path.join(TOP, `crates/core/events/${type}.json`)));
    return { ...event, event_id: id };
}

/** Adds a webhook in each state and one for a chat channel, with delivered, dropped and waiting events. Returns their ids by their states. */
async function addWebhooks(service, working, failing) {
    const add = async (description, url, events, format) => {
        return (await service.api("POST", `${WORKSPACE}/endpoints`, { description, url, events, format })).id;
    };
    const read = (id, part = "") => service.api("GET", `${WORKSPACE}/endpoints/${id}${part}`);
    const attempted = (id, count) => until(`${count} attempts`, async () => (await read(id, "/attempts")).data.length >= count);
    const retry = (id, event) => service.api("POST", `${WORKSPACE}/endpoints/${id}/events/${event}/retry`);

    const ids = {
        working: await add("Our CRM", working.url, ["*"]),
        retrying: await add("Warehouse in Guadalajara", failing.url, ["message.received"]),
        disabled: await add("Accounting", `${failing.url}/accounting`, ["message.received", "contact.created"]),
        chat: await add("Sales channel", `${working.url}/sales`, ["contact.created"], "slack"),
    };
    for (const id of ["first", "second", "third"]) await service.publish("acme", sample("message.received", id));
    await service.publish("acme", sample("contact.created", "fourth"));
    await attempted(ids.working, 4);
    await attempted(ids.chat, 1);
    // The second failure drops an event, and the fourth exceeds the quota.
    for (const id of [ids.retrying, ids.disabled]) {
        await attempted(id, 1);
        await retry(id, "first");
        await attempted(id, 3);
    }
    await retry(ids.disabled, "second");
    await until("the webhook to be disabled", async () => (await read(ids.disabled)).disabled);
    return ids;
}

async function addRejectedMessage(service) {
    await service.amqp(async (channel) => {
        channel.publish("recadero.events", "message.sent", Buffer.from("{"), { headers: { workspace_id: "acme" } });
        await channel.waitForConfirms();
    });
    await until("the message to be rejected", async () => (await service.api("GET", "/v1/rejected")).data.length > 0);
}

/** Starts the servers, with their files in `folder`, and fills them. Processes with `variables` show the data. */
async function createScene(binary, folder) {
    const clock = new Clock(folder);
    clock.setDaysAgo(0);
    const working = await Receiver.start();
    const failing = await Receiver.start();
    failing.status = 500;
    failing.responseBody = "the database is unavailable";
    const service = await Service.serve({
        RECADERO_ARCHIVE_URL: pathToFileURL(path.join(folder, "archive")).href,
        RECADERO_ARCHIVE_EVENTS: "all",
        RECADERO_RETRY_DELAYS: "1h",
        RECADERO_QUOTA_SCOPE: "endpoint",
        RECADERO_QUOTA_LIMIT: "3",
        ...clock.variables,
    }, clock.variables, binary);

    await service.putWorkspace("acme", { name: "Acme" });
    await service.putWorkspace("empty", { name: "Empty" });
    await service.putWorkspace("basic", { name: "Basic", plan: "basic" });
    const webhooks = await addWebhooks(service, working, failing);
    await addRejectedMessage(service);

    // From here on, only a form changes the data.
    await service.processes[0].stop();
    // That thread of Redis waits for a date. On a clock that stands still, it would take a whole core.
    execFileSync("redis-cli", ["-u", service.variables.RECADERO_REDIS_URL, "config", "set", "jemalloc-bg-thread", "no"]);
    const now = clock.stop();
    return { now, webhooks, receiverUrl: working.url, variables: { ...service.variables, RECADERO_ROLES: "api" } };
}

module.exports = { createScene };

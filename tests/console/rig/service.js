// The service whose console is tested: `recadero dev`, or `recadero serve` with a private Redis and RabbitMQ.
"use strict";

const assert = require("node:assert");
const path = require("node:path");

const { BINARY, Process, TOP, freePorts, until } = require("./process");

const ADMIN_TOKEN = "an-admin-token-for-tests-0123456789";

/** A running service, and a client for its API. */
class Service {
    constructor(url, token, processes) {
        Object.assign(this, { url, token, processes });
    }

    /**
     * Starts `recadero dev --fast`. It retries after 1, 2 and 3 seconds, allows 30 failed attempts in two minutes, and
     * times out after half a second.
     */
    static async dev(binary = BINARY) {
        const dev = new Process("dev", [binary, "dev", "--fast", "--http-addr", "127.0.0.1:0"]);
        const [, token, url] = await dev.waitForOutput(/list the endpoints: .*Bearer (\S+)' (http:\/\/[^/]+)\//);
        return new Service(url, token, [dev]);
    }

    /** Starts `recadero dev --empty --preset general`, which disables a failing endpoint at once. */
    static async empty() {
        const command = [BINARY, "dev", "--empty", "--preset", "general", "--retry-delays", "10ms", "--http-addr", "127.0.0.1:0"];
        const dev = new Process("dev", command, { RECADERO_ADMIN_TOKENS: ADMIN_TOKEN });
        const [, url] = await dev.waitForOutput(/API: +(\S+) /);
        return new Service(url, ADMIN_TOKEN, [dev]);
    }

    /** Starts `recadero serve`. `variables` are additional environment variables, and `ofRedis` those of Redis. */
    static async serve(variables = {}, ofRedis = {}, binary = BINARY) {
        const [amqpPort, redisPort] = await freePorts(2);
        const rabbit = new Process("rabbit", ["sh", path.join(TOP, "tests/it/rig/rabbit.sh"), "DIR", amqpPort, 0]);
        const redis = new Process("redis", [
            "redis-server", "--bind", "127.0.0.1", "--port", redisPort, "--dir", "DIR", "--save", "",
            "--maxmemory-policy", "noeviction", "--appendonly", "no",
        ], ofRedis);
        await redis.waitForOutput(/Ready to accept connections/);
        await rabbit.waitForOutput(/Server startup complete/);
        const service = await Service.join(binary, {
            RECADERO_AMQP_URL: `amqp://guest:guest@127.0.0.1:${amqpPort}/%2f`,
            RECADERO_REDIS_URL: `redis://127.0.0.1:${redisPort}`,
            ...variables,
        });
        service.processes.push(redis, rabbit);
        return service;
    }

    /** Starts `recadero serve` on the servers that `variables` name, such as those of another service. */
    static async join(binary, variables) {
        const [httpPort, opsPort] = await freePorts(2);
        const serve = new Process("serve", [binary, "serve"], {
            RECADERO_HTTP_ADDR: `127.0.0.1:${httpPort}`,
            RECADERO_PUBLIC_URL: `http://127.0.0.1:${httpPort}`,
            RECADERO_OPS_ADDR: `127.0.0.1:${opsPort}`,
            RECADERO_ADMIN_TOKENS: ADMIN_TOKEN,
            RECADERO_TOKEN_KEYS: "a-key-for-workspace-tokens-of-the-tests",
            RECADERO_ALLOW_HTTP: "true",
            RECADERO_ALLOW_NETS: "127.0.0.0/8",
            RECADERO_LOG_FORMAT: "text",
            RECADERO_RUN_WITHOUT: "archive,encryption,mail,memory-limit",
            RECADERO_DURABILITY: "memory",
            ...variables,
        });
        const service = new Service(`http://127.0.0.1:${httpPort}`, ADMIN_TOKEN, [serve]);
        service.variables = variables;
        service.amqpUrl = variables.RECADERO_AMQP_URL;
        await until("serve to be ready", async () => (await fetch(`http://127.0.0.1:${opsPort}/readyz`)).ok);
        return service;
    }

    /** Sends a request to the API with the admin token, and returns the JSON of the response. Throws on an HTTP error. */
    async api(method, path, body) {
        const headers = { authorization: `Bearer ${this.token}`, "content-type": "application/json" };
        const response = await fetch(this.url + path, { method, headers, body: body && JSON.stringify(body) });
        const text = await response.text();
        assert.ok(response.ok, `${method} ${path}: ${response.status} ${text}`);
        return text && JSON.parse(text);
    }

    /** Creates or changes a workspace, and returns its path in the API. */
    async putWorkspace(id, settings = {}) {
        await this.api("PUT", `/v1/workspaces/${id}`, { plan: "advanced", name: id, ...settings });
        return `/v1/workspaces/${id}`;
    }

    /** Creates a URL that signs a user in to the workspace's console. It can be used once. */
    async consoleUrl(id, { readOnly = false } = {}) {
        const options = { ttl_seconds: 3600, read_only: readOnly };
        return (await this.api("POST", `/v1/workspaces/${id}/tokens`, options)).console_url;
    }

    /** Calls `action` with an AMQP channel that has publisher confirms. Only `serve` supports it. */
    async amqp(action) {
        const connection = await require("amqplib").connect(this.amqpUrl);
        try {
            await action(await connection.createConfirmChannel());
        } finally {
            await connection.close();
        }
    }

    /** Publishes an event to a workspace, and returns the event's id. */
    async publish(id, event) {
        return (await this.api("POST", `/v1/workspaces/${id}/events`, event)).event_id;
    }

    async stop() {
        for (const process of this.processes) await process.stop();
    }
}

module.exports = { Service };

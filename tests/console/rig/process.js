// Server processes for the tests. They run under tests/it/rig/guard.sh, which kills them and deletes their directories
// when the test process ends for any reason.
"use strict";

const { spawn } = require("node:child_process");
const fs = require("node:fs");
const net = require("node:net");
const os = require("node:os");
const path = require("node:path");
const { setTimeout: sleep } = require("node:timers/promises");

const TOP = path.resolve(__dirname, "../../..");
const BINARY = process.env.RECADERO_BINARY ?? path.join(TOP, "target/debug/recadero");
const TIMEOUT_MS = 60_000;

/** Waits until `condition` returns a truthy value, and returns it. `what` names the condition in the error. */
async function until(what, condition, timeoutMs = TIMEOUT_MS) {
    const deadline = Date.now() + timeoutMs;
    let lastError;
    while (Date.now() < deadline) {
        try {
            const value = await condition();
            if (value) return value;
        } catch (error) {
            lastError = error;
        }
        await sleep(50);
    }
    throw new Error(`waited ${timeoutMs} ms for ${what}`, { cause: lastError });
}

/** The ports are below the kernel's ephemeral ports, and outside the range of the other tests. */
let nextPort = 9000 + Math.floor(Math.random() * 2500);

/** Finds unused ports. None is returned twice, because RabbitMQ takes many seconds to occupy the one that it was given. */
async function freePorts(count) {
    const ports = [];
    while (ports.length < count) {
        const port = nextPort++;
        const isFree = await new Promise((resolve) => {
            const server = net.createServer().once("error", () => resolve(false));
            server.listen(port, "127.0.0.1", () => server.close(() => resolve(true)));
        });
        if (isFree) ports.push(port);
    }
    return ports;
}

/** The environment of a process, without the developer's own settings for Recadero. */
function environment(variables) {
    const inherited = Object.entries(process.env).filter(([name]) => !/^(RECADERO|OTEL)_/.test(name));
    return { ...Object.fromEntries(inherited), ...variables };
}

/** The processes that have not been stopped. */
const running = new Set();

/** Stops the processes that a failed test has left behind. They would keep the test process from ending. */
function stopAll() {
    return Promise.all([...running].map((process) => process.stop()));
}

/** A guarded process. The guard writes the output of the process to its own standard error. */
class Process {
    /** Starts `command`, in which `DIR` stands for the process's own directory. */
    constructor(name, command, variables = {}) {
        this.name = name;
        this.directory = fs.mkdtempSync(path.join(os.tmpdir(), `recadero-console-${name}-`));
        this.output = "";
        const words = command.map((word) => String(word).replaceAll("DIR", this.directory));
        const guard = path.join(TOP, "tests/it/rig/guard.sh");
        this.guard = spawn("sh", [guard, this.directory, ...words], { detached: true, env: environment(variables) });
        this.guard.stderr.on("data", (text) => { this.output += text; });
        this.guard.stdout.resume();
        this.exited = new Promise((resolve) => this.guard.once("exit", resolve));
        running.add(this);
    }

    /** Waits until the output matches `pattern`, and returns the match. */
    async waitForOutput(pattern) {
        try {
            return await until(`${this.name} to print ${pattern}`, () => {
                if (this.guard.exitCode !== null) throw new Error(`${this.name} has exited`);
                return pattern.exec(this.output);
            });
        } catch (error) {
            error.message += `\n--- ${this.name}\n${this.output.slice(-3000)}`;
            throw error;
        }
    }

    async stop() {
        running.delete(this);
        this.guard.stdin.end();
        await this.exited;
    }
}

module.exports = { BINARY, Process, TOP, freePorts, stopAll, until };

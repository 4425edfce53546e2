// A clock for Redis and the service that a test can set back or stop. tests/ops/clock.c reads its file at each call.
"use strict";

const { execFileSync } = require("node:child_process");
const fs = require("node:fs");
const path = require("node:path");

const { TOP } = require("./process");

const DAY_S = 86_400;

class Clock {
    /** Builds the library in `folder`. Processes with `variables` have this clock. */
    constructor(folder) {
        this.variables = { LD_PRELOAD: path.join(folder, "clock.so"), CLOCK_SHIFT_FILE: path.join(folder, "clock") };
        execFileSync("cc", ["-shared", "-fPIC", "-o", this.variables.LD_PRELOAD, path.join(TOP, "tests/ops/clock.c"), "-ldl"]);
    }

    setDaysAgo(days) {
        this.#set(-days * DAY_S, 0);
    }

    /** Stops the clock at the next full second, and returns that time. */
    stop() {
        const seconds = Math.ceil(Date.now() / 1000);
        this.#set(0, seconds);
        return new Date(seconds * 1000);
    }

    #set(shiftSeconds, stoppedAtSeconds) {
        const setting = Buffer.alloc(16);
        setting.writeBigInt64LE(BigInt(shiftSeconds));
        setting.writeBigInt64LE(BigInt(stoppedAtSeconds), 8);
        fs.writeFileSync(this.variables.CLOCK_SHIFT_FILE, setting, { flag: fs.constants.O_WRONLY | fs.constants.O_CREAT });
    }
}

module.exports = { Clock };

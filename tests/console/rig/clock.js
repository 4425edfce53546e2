// A clock for Redis and the service that a test can set back. tests/ops/clock.c reads its file at each call.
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
        const setting = Buffer.alloc(16);
        setting.writeBigInt64LE(BigInt(-days * DAY_S));
        fs.writeFileSync(this.variables.CLOCK_SHIFT_FILE, setting, { flag: fs.constants.O_WRONLY | fs.constants.O_CREAT });
    }
}

module.exports = { Clock };

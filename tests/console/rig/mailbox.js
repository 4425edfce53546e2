// A private SMTP server, tests/it/rig/smtp.py, and the e-mails that it has accepted.
"use strict";

const { execFile } = require("node:child_process");
const fs = require("node:fs");
const path = require("node:path");
const { promisify } = require("node:util");

const { Process, TOP, freePorts } = require("./process");

const run = promisify(execFile);

/** Prints the subject and the HTML of a stored e-mail. Node has no parser for MIME. */
const DECODE = `
import email, email.policy, json, sys
message = email.message_from_string(json.load(open(sys.argv[1]))["message"], policy=email.policy.default)
print(json.dumps({"subject": message["subject"], "html": message.get_body(("html",)).get_content()}))
`;

class Mailbox {
    static async start() {
        const mailbox = new Mailbox();
        const [port] = await freePorts(1);
        mailbox.python = (await run("sh", [path.join(TOP, "tests/python.sh")])).stdout.trim();
        mailbox.server = new Process("smtp", [mailbox.python, path.join(TOP, "tests/it/rig/smtp.py"), "DIR", port]);
        mailbox.url = `smtp://127.0.0.1:${port}`;
        mailbox.decoded = new Map();
        await mailbox.server.waitForOutput(/ready/);
        return mailbox;
    }

    /** The e-mails to an address, oldest first, each with `subject` and `html`. */
    async read(address) {
        const { directory } = this.server;
        const files = fs.readdirSync(directory).filter((name) => name.startsWith("mail-")).sort().map((name) => path.join(directory, name));
        const own = files.filter((file) => JSON.parse(fs.readFileSync(file)).to.includes(address));
        for (const file of own.filter((file) => !this.decoded.has(file))) {
            this.decoded.set(file, JSON.parse((await run(this.python, ["-c", DECODE, file])).stdout));
        }
        return own.map((file) => this.decoded.get(file));
    }

    async stop() {
        await this.server.stop();
    }
}

module.exports = { Mailbox };

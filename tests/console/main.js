// Tests of the console in a real browser. tests/console/run runs them.
//
// All files share one browser and run concurrently, because they mostly wait. Rejected: Playwright's own test runner,
// which is another package and downloads a browser.
"use strict";

const { after, before, describe } = require("node:test");

const { launch } = require("./rig/browser");
const { stopAll } = require("./rig/process");

const FILES = process.env.RECADERO_TEST_CONSOLE_FILES?.split(",") ?? [
    "story", "outdated/tabs", "security/customer_view",
    "demo", "platform", "serve", "workspace", "pages", "without_javascript", "embedded", "events", "setup", "overview",
    "batches", "history", "general", "support", "catalogue", "host_page", "layout", "orders", "event_states",
    "backlog", "behind", "repair", "advice", "chat", "results", "lists", "notices/addresses", "security/secrets",
    "forms/input", "people/find_and_erase", "replays/resending",
];

const shared = {};

describe("console", { concurrency: 6 }, () => {
    before(async () => { shared.browser = await launch(); });
    after(() => shared.browser?.close());
    after(stopAll);
    for (const file of FILES) require(`./${file}`)(shared);
});

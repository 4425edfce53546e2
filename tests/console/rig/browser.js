// Debian's Chromium, and the checks that every page must pass.
"use strict";

const assert = require("node:assert");
const fs = require("node:fs");
const path = require("node:path");

const { chromium } = require("playwright-core");

const { TOP } = require("./process");

const AXE = fs.readFileSync(require.resolve("axe-core/axe.min.js"), "utf8");
const SCREENSHOTS = path.join(TOP, "target/console");
/** The HTML of a page must be smaller than this. */
const PAGE_BYTES_MAX = 200_000;
/** What the browser logs for any HTTP error. */
const HTTP_ERROR = /^Failed to load resource: the server responded/;
/** The window widths at which no page may scroll horizontally. */
const WIDTHS = [1440, 1280, 1024, 768, 360];

/**
 * Starts a browser without a profile, cookies or background requests. `more` are further arguments.
 * The headless shell has no windows. The full browser would render an address bar for each user, in further processes.
 */
function launch(more = []) {
    return chromium.launch({
        executablePath: process.env.CHROMIUM ?? "/usr/bin/chromium-headless-shell",
        args: [
            "--no-sandbox", "--disable-gpu", "--disable-quic", "--no-first-run", "--disable-background-networking",
            "--disable-component-update", "--disable-sync", ...more,
        ],
    });
}

/** A user of the console, with a page and cookies that no other user shares. */
class User {
    /** `options` are those of a Playwright context: `locale`, `colorScheme`, `viewport`, `javaScriptEnabled`. */
    static async create(browser, service, options = {}) {
        const user = new User();
        user.service = service;
        user.hasJavaScript = options.javaScriptEnabled !== false;
        user.context = await browser.newContext({
            locale: "en-GB", timezoneId: "UTC", viewport: { width: 1200, height: 800 }, ...options,
        });
        user.context.setDefaultTimeout(60_000);
        user.page = await user.context.newPage();
        user.recordProblems();
        return user;
    }

    /** Records script errors, requests to other sites, and pages that are too large. `checkPage` reports them. */
    recordProblems() {
        this.problems = [];
        this.page.on("pageerror", (error) => this.problems.push(`script: ${error}`));
        // The browser also logs violations of the content security policy here. Tests check HTTP errors themselves.
        this.page.on("console", (message) => {
            const isHttpError = HTTP_ERROR.test(message.text());
            if (message.type() === "error" && !isHttpError) this.problems.push(message.text());
        });
        this.page.on("request", (request) => {
            if (!request.url().startsWith(`${this.service.url}/`)) this.problems.push(`request to ${request.url()}`);
        });
        this.page.on("response", async (response) => {
            if (response.request().resourceType() !== "document" || response.status() >= 300) return;
            const bytes = (await response.body().catch(() => "")).length;
            if (bytes >= PAGE_BYTES_MAX) this.problems.push(`${response.url()} has ${bytes} bytes`);
        });
    }

    /** Opens a path of the console, or a full URL. */
    async open(url) {
        return this.page.goto(new URL(url, this.service.url).href);
    }

    /** Takes the screenshot `name`, and runs the checks that every page must pass. */
    async checkPage(name) {
        const { page } = this;
        await this.screenshot(name);
        assert.deepEqual(this.problems, [], `${name}: the browser reported problems`);
        assert.ok(await page.title(), `${name}: the page has no title`);
        if (!this.hasJavaScript) return;
        await this.checkWidths(name);
        await page.evaluate(AXE);
        const result = await page.evaluate(() => window.axe.run(document, { resultTypes: ["violations"] }));
        const violations = result.violations.map(({ id, help, nodes }) => `${id}: ${help}: ${nodes.map(({ html }) => html).join(" | ")}`);
        assert.deepEqual(violations, [], `${name}: axe found violations`);
    }

    /** Checks that the page does not scroll horizontally at any of `WIDTHS`. */
    async checkWidths(name) {
        const { page } = this;
        const originalSize = page.viewportSize();
        for (const width of WIDTHS) {
            await page.setViewportSize({ ...originalSize, width });
            const layout = await page.evaluate(() => {
                const { scrollWidth, clientWidth } = document.documentElement;
                const isTooWide = (element) => element.getBoundingClientRect().right > clientWidth + 1;
                const tooWide = [...document.querySelectorAll("main *, header *")].filter(isTooWide).slice(0, 3);
                return { scrollWidth, clientWidth, tooWide: tooWide.map((element) => element.outerHTML.slice(0, 200)) };
            });
            assert.equal(layout.scrollWidth, layout.clientWidth, `${name} at ${width} px: ${layout.tooWide.join(" | ")}`);
        }
        await page.setViewportSize(originalSize);
    }

    /**
     * Takes a screenshot of the whole page, in a window that is as high as the page.
     *
     * Rejected: Playwright's `fullPage`. After it, Chromium scrolls back when a field loses the focus, and the next click
     * misses its target, even on a page without scripts.
     */
    async screenshot(name) {
        const { page } = this;
        const originalSize = page.viewportSize();
        const [height, scrollTop] = await page.evaluate(() => [document.documentElement.scrollHeight, scrollY]);
        await page.setViewportSize({ ...originalSize, height: Math.max(originalSize.height, height) });
        await page.screenshot({ path: path.join(SCREENSHOTS, `${name}.png`) });
        await page.setViewportSize(originalSize);
        await page.evaluate((y) => scrollTo(0, y), scrollTop);
    }

    async close() {
        await this.context.close();
    }
}

module.exports = { User, launch };

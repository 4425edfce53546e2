// One of the two programs, and its users.
"use strict";

const { User } = require("../rig/browser");
const { Service } = require("../rig/service");

/** Pages are opened in the first. */
const WINDOWS = [{ width: 1280, height: 800 }, { width: 375, height: 800 }];
/** How long a page or a field may take to appear. */
const TIMEOUT_MS = 20_000;
/** What a page has while it loads a part of itself. */
const LOADING = "[hx-trigger=load], .htmx-request, .htmx-settling";

/** Runs in the page. It replaces what each program has for itself: its ports, its version, and what a form has just created. */
function replaceOwnValues({ port, isDemo, hasActed }) {
    const ownPorts = new RegExp(`:${isDemo ? "\\d{4,5}" : port}\\b`, "g");
    const replacements = [[ownPorts, ":8080"], [/\bRecadero\/[\d.]+/g, "Recadero/0.0.0"]];
    if (hasActed) {
        const secretOrSignature = /(?<=whsec_)\S{32,}|[A-Za-z0-9+/]{43}=/g;
        const uuid = /[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}/g;
        replacements.push([secretOrSignature, "x".repeat(44)], [uuid, "x".repeat(36)], [/\b[\d.,]+\sm?s\b/g, "1 ms"]);
    }
    const texts = document.createTreeWalker(document.body, NodeFilter.SHOW_TEXT);
    while (texts.nextNode()) {
        const text = texts.currentNode;
        for (const [pattern, value] of replacements) text.data = text.data.replace(pattern, value);
    }
}

class Program {
    static async start(binary, browser, scene, locale) {
        const program = new Program();
        program.service = await Service.join(binary, scene.variables);
        program.binary = binary;
        program.users = {};
        for (const name of ["visitor", "admin", "acme", "empty", "basic"]) {
            const user = await User.create(browser, program.service, { locale });
            user.context.setDefaultTimeout(TIMEOUT_MS);
            await user.page.clock.setFixedTime(scene.now);
            // Nothing refreshes while its picture is taken.
            await user.page.addInitScript(() => addEventListener("every", (event) => event.stopPropagation(), true));
            program.users[name] = user;
        }
        for (const name of ["acme", "empty", "basic"]) await program.users[name].open(await program.service.consoleUrl(name));
        const { admin } = program.users;
        await admin.open("/console/sign-in");
        await admin.page.locator("[name=token]").fill(program.service.token);
        await Promise.all([admin.page.waitForEvent("load"), admin.page.keyboard.press("Enter")]);
        return program;
    }

    /** Returns the browser's page when it shows what is wanted, or nothing if the program does not have that. */
    async show(wanted) {
        const page = await this.#open(wanted);
        if (!page) return undefined;
        try {
            await wanted.act?.(page, this.service);
            await page.locator(LOADING).first().waitFor({ state: "detached" });
        } finally {
            await wanted.undo?.(this.service);
        }
        const { port } = new URL(this.service.url);
        await page.evaluate(replaceOwnValues, { port, isDemo: wanted.isDemo, hasActed: Boolean(wanted.act) });
        await page.mouse.move(0, 0);
        return page;
    }

    /** Opens a page as the user with the fewest rights who may see it. */
    async #open({ path, isDemo }) {
        const { visitor, admin } = this.users;
        const service = isDemo ? await Service.dev(this.binary) : this.service;
        const url = service.url + path;
        const customer = this.users[/^\/console\/workspaces\/(\w+)/.exec(path)?.[1]];
        for (const { page } of customer ? [customer, admin] : [visitor, admin]) {
            await page.setViewportSize(WINDOWS[0]);
            const response = await page.goto(url);
            if (response.status() >= 500 || response.status() === 429) throw new Error(`status ${response.status()}`);
            if (response.ok() && response.url() === url) return page;
        }
        return undefined;
    }
}

module.exports = { Program, WINDOWS };

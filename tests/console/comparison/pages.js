// The pages to compare: the GET routes in the console's source, and those that need a query or a form.
//
// A page has a `name` and a `path`, and may have:
// - `act(page, service)`, which does something on it first, and `undo(service)`, which restores the data for the other program;
// - `isDemo`, if only `recadero dev` has it, and `mask`, a selector for what keeps changing;
// - `route`, if it is one of several examples of a route, of which only some need to exist.
"use strict";

const assert = require("node:assert");
const fs = require("node:fs");
const path = require("node:path");

const { TOP } = require("../rig/process");

const SOURCE = path.join(TOP, "crates/console/src");
const ACME = "/console/workspaces/acme";
/** The ends of the routes that give a redirect, a file or a part of a page. */
const NOT_PAGES = ["/", "/console", "/accent.css", "/assets/{name}", "/body", "/live", "/head", "/attempts/new", "/progress", "/options"];
/** The ends of the routes that `otherPages` takes. */
const TAKEN_OTHERWISE = ["/demo", "/created", "/enter", "/replay", "/secret"];
/** The ends of the routes for a webhook that is behind, which the scene lacks. behind.js takes their pictures. */
const NOT_IN_SCENE = ["/speed-up", "/slow-down"];
/** The route that needs the link of an e-mail, by the name of its constant. notices/addresses.js takes its picture. */
const FROM_MAIL = "CONFIRMATION_PAGE";

function getRoutes() {
    const files = fs.readdirSync(SOURCE, { recursive: true }).filter((file) => file.endsWith(".rs"));
    const source = files.map((file) => fs.readFileSync(path.join(SOURCE, file), "utf8")).join("\n");
    const routes = [...source.matchAll(/\.route\(\s*"?([^",]+)"?,\s*((?:\w+\([\w:]+\)\s*\.?)+)/g)];
    assert.equal(routes.length, source.split(".route(").length - 1, "a route of the console has an unknown form");
    return routes.filter(([, , handlers]) => /\bget\(/.test(handlers)).map(([, route]) => route).sort();
}

/** The pages of a route: one for each webhook of the scene, if it is about a webhook. */
function pagesOf(route, scene) {
    const words = route.replace("/console/", "").replace("workspaces/{workspace}", "workspace");
    const name = words.replace("workspace/endpoints/{endpoint}", "{endpoint}").replace("events/{event}", "event").replaceAll("/", "-");
    const filled = route.replace("{workspace}", "acme").replace("{event}", "second");
    if (!route.includes("{endpoint}")) return [{ name, route, path: filled }];
    return Object.entries(scene.webhooks).map(([state, id]) => {
        return { name: name.replace("{endpoint}", `webhook-${state}`), route, path: filled.replace("{endpoint}", id) };
    });
}

/** Fills the form whose address has this ending, and sends it. Labels are not used, because they have a language. */
async function submit(page, ending, fields = {}) {
    const form = page.locator(`main form[method=post][action$="${ending}"]`).first();
    for (const [name, value] of Object.entries(fields)) await form.locator(`[name=${name}]`).fill(value);
    await Promise.all([page.waitForEvent("load"), form.evaluate((element) => element.requestSubmit())]);
}

async function addWebhook(page, url) {
    await page.locator('[name=events][value="*"]').check();
    await submit(page, "/new", { url });
}

async function rotateSecret(page, url) {
    await addWebhook(page, url);
    await page.goto(new URL("rotate-secret", page.url()).href);
    await submit(page, "/rotate-secret");
}

async function deleteWebhooks(service) {
    const endpoints = "/v1/workspaces/empty/endpoints";
    for (const { id } of (await service.api("GET", endpoints)).data) await service.api("DELETE", `${endpoints}/${id}`);
}

async function erase(page) {
    await submit(page, "/erase", { contact_id: "nobody" });
    await submit(page, "/erase");
}

/** Those that change the data come last. */
function otherPages(scene) {
    const working = `${ACME}/endpoints/${scene.webhooks.working}`;
    const retrying = `${ACME}/endpoints/${scene.webhooks.retrying}`;
    const disabled = `${ACME}/endpoints/${scene.webhooks.disabled}`;
    const form = "/console/workspaces/empty/endpoints/new";
    const signature = { headers: "webhook-id: first", body: "{}" };
    return [
        { name: "workspace-empty", path: "/console/workspaces/empty" },
        { name: "workspace-without-plan", path: "/console/workspaces/basic" },
        { name: "workspace-events-found", path: `${ACME}/events?query=1` },
        { name: "search-found", path: "/console/search?query=127.0.0.1" },
        { name: "event-in-panel", path: `${disabled}/attempts?open=first` },
        { name: "event-dropped", path: `${disabled}/events/first` },
        { name: "not-found", path: ACME, act: (page) => page.goto(`${page.url()}/nothing`) },
        { name: "switch-workspace", path: ACME, act: async (page, service) => page.goto(await service.consoleUrl("empty")) },
        { name: "form-refused", path: form, act: (page) => submit(page, "/new", { url: "ftp://example.com" }) },
        { name: "signature-checked", path: `${working}/signatures`, act: (page) => submit(page, "/signatures", signature) },
        { name: "resend-question", path: `${retrying}/dropped`, act: (page) => submit(page, "/replay") },
        { name: "secret-revealed", path: `${working}/settings`, act: (page) => submit(page, "/reveal-secret") },
        { name: "secret-of-new-webhook", path: form, act: (page) => addWebhook(page, scene.receiverUrl), undo: deleteWebhooks },
        { name: "secret-rotated", path: form, act: (page) => rotateSecret(page, scene.receiverUrl), undo: deleteWebhooks },
        { name: "test-sent", path: `${working}/test`, act: (page) => submit(page, "/test") },
        { name: "erasure-receipt", path: `${ACME}/erase`, act: erase },
        { name: "demo", path: "/console/demo", isDemo: true, mask: "td:has(.state), td.number" },
    ];
}

function allPages(scene) {
    const leftOut = [...NOT_PAGES, ...TAKEN_OTHERWISE, ...NOT_IN_SCENE, FROM_MAIL];
    const routes = getRoutes().filter((route) => !leftOut.some((end) => route.endsWith(end)));
    return [...routes.flatMap((route) => pagesOf(route, scene)), ...otherPages(scene)];
}

module.exports = { allPages };

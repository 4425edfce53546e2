// The demo of `recadero dev`.
"use strict";

const assert = require("node:assert");
const { after, before, describe, it } = require("node:test");

const { User } = require("./rig/browser");
const { Service } = require("./rig/service");

module.exports = (shared) => describe("demo", { concurrency: false }, () => {
    let service;
    before(async () => { service = await Service.dev(); });
    after(() => service?.stop());

    it("the console opens the demo workspace without a token", async () => {
        const user = await User.create(shared.browser, service);
        await user.open("/console");
        assert.equal(new URL(user.page.url()).pathname, "/console/workspaces/demo");
        await user.checkPage("demo-webhooks");
        await user.close();
    });

    it("users can make a receiver fail, and get an e-mail when its webhook is disabled", async () => {
        const user = await User.create(shared.browser, service);
        const { page } = user;
        await user.open("/console");
        await page.getByRole("navigation", { name: "Administration" }).getByRole("link").first().click();
        await page.getByRole("heading", { name: "Demo" }).waitFor();
        const pressed = await page.locator("[aria-pressed=true]").allTextContents();
        assert.deepEqual(pressed, ["Healthy", "Slow", "Healthy", "Healthy", "Healthy"], "no receiver fails by itself");
        await user.checkPage("demo");
        const receiver = page.getByRole("group", { name: "Behaviour of receiver fine" });
        await receiver.getByRole("button", { name: "Failing" }).click();
        await page.getByText("Receiver fine is now set to “Failing”.").waitFor();
        assert.equal(await receiver.getByRole("button", { name: "Failing" }).getAttribute("aria-pressed"), "true");
        // The page updates without reloading. Once the error quota is reached, the next failure disables the webhook.
        await page.getByRole("cell").getByText("Disabled").first().waitFor({ timeout: 90_000 });
        const mail = page.locator("summary").filter({ hasText: "disabled" }).first();
        await mail.click();
        await page.getByText("X-").or(page.locator("details[open] pre")).first().waitFor();
        await user.checkPage("demo-mail");
        await user.open("/console/trouble");
        await page.getByRole("table").first().waitFor();
        await user.checkPage("platform-attention");
        await user.close();
    });
});

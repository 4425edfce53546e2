// The pages for the platform's administrators: all workspaces, webhooks that need attention, and rejected events.
"use strict";

const assert = require("node:assert");
const { after, before, describe, it } = require("node:test");

const { User } = require("./rig/browser");
const { until } = require("./rig/process");
const { Service } = require("./rig/service");

const WORKSPACES = 60;

module.exports = (shared) => describe("platform", { concurrency: false }, () => {
    let service, user, page;

    before(async () => {
        service = await Service.serve();
        for (let number = 0; number < WORKSPACES; number += 1) {
            const plan = number % 7 === 3 ? "basic" : "advanced";
            const name = `w-${String(number).padStart(3, "0")}`;
            await service.putWorkspace(name, { plan, name: `Customer <b>${number}</b>`, notify: ["ops@example.com"] });
        }
        user = await User.create(shared.browser, service);
        page = user.page;
    });
    after(async () => {
        await user?.close();
        await service?.stop();
    });

    it("administrators can sign in, and no URL or cookie contains their token", async () => {
        await user.open("/console/workspaces");
        await user.checkPage("sign-in");
        await page.getByLabel("Token").fill("invalid-token");
        await page.getByRole("button", { name: "Sign in" }).click();
        await page.getByRole("alert").waitFor();
        await user.checkPage("sign-in-error");
        await page.getByLabel("Token").fill(service.token);
        await page.getByRole("button", { name: "Sign in" }).click();
        await page.getByRole("heading", { name: "Workspaces" }).waitFor();
        assert.equal(new URL(page.url()).pathname, "/console/workspaces");
        const cookies = await user.context.cookies();
        for (const { name, value, httpOnly, sameSite } of cookies) {
            assert.ok(!value.includes(service.token), name);
            assert.ok(httpOnly && ["Lax", "Strict"].includes(sameSite), `${name}: ${httpOnly} ${sameSite}`);
        }
    });

    it("administrators can page through all workspaces and search them", async () => {
        await user.open("/console/workspaces");
        assert.equal(await page.getByRole("row").count(), 51);
        await user.checkPage("platform-workspaces");
        await page.getByRole("link", { name: "Next" }).click();
        await page.getByRole("link", { name: "Customer <b>59</b>", exact: true }).waitFor();
        await page.waitForLoadState();
        assert.equal(await page.getByRole("row").count(), 11);
        await page.getByRole("searchbox", { name: "Name, e-mail address or ID" }).fill("w-03");
        await page.getByRole("button", { name: "Search" }).click();
        await page.getByRole("link", { name: "Customer <b>31</b>", exact: true }).waitFor();
        await page.waitForLoadState();
        assert.equal(await page.getByRole("row").count(), 11);
    });

    it("administrators can set the maximum rate of a workspace", async () => {
        await user.open("/console/workspaces");
        await page.getByRole("row", { name: "w-000" }).locator("summary").click();
        await page.getByRole("link", { name: "Maximum rate w-000" }).click();
        await page.getByLabel("Events").fill("10");
        await user.checkPage("platform-rate");
        await page.getByRole("button", { name: "Save" }).click();
        await page.getByText("Maximum rate of w-000 saved.").waitFor();
    });

    it("administrators see why events were rejected, and can replay one or all", async () => {
        await user.open("/console/rejected");
        await page.getByText("No rejected events").waitFor();
        await user.checkPage("platform-rejected-empty");
        await service.amqp(async (channel) => {
            const options = { persistent: true, messageId: "e-1", headers: { workspace_id: "w-000" } };
            channel.publish("recadero.events", "message.sent", Buffer.from('{"text": "<script>alert(1)</script>'), options);
            channel.publish("recadero.events", "not.known", Buffer.from('{"event_id": "e-2"}'), { ...options, messageId: "e-2" });
            await channel.waitForConfirms();
        });
        await until("both events to be rejected", async () => (await service.api("GET", "/v1/rejected")).data.length === 2);
        await page.reload();
        await page.getByText("unknown_event_type").waitFor();
        await page.getByText("bytes").first().click();
        await user.checkPage("platform-rejected");
        await page.getByRole("row", { name: "not_json" }).getByRole("button", { name: "Resend" }).click();
        // The event is still invalid, so it is rejected again.
        await page.getByText("1 event resent.").waitFor();
        await page.getByRole("button", { name: "Resend all" }).click();
        await page.getByText(" resent.").waitFor();
    });

    it("administrators see when no webhook needs attention", async () => {
        await user.open("/console/trouble");
        await user.checkPage("platform-attention-empty");
    });

    it("an unknown page shows an error", async () => {
        await user.open("/console/unknown");
        await page.getByRole("alert").waitFor();
        await user.checkPage("not-found");
    });

    it("administrators can sign out", async () => {
        await user.open("/console/workspaces");
        await page.getByRole("button", { name: "Sign out" }).click();
        await page.getByLabel("Token").waitFor();
        await user.open("/console/workspaces");
        await page.getByLabel("Token").waitFor();
    });
});

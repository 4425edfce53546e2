// A platform with a sign-in page of its own, which does what docs/guides/embedding.md asks for.
//
// It is on `localhost`, and the console on `127.0.0.1`. For a browser these are two sites, as they usually are.
"use strict";

const http = require("node:http");
const { text } = require("node:stream/consumers");

/** Without an action, the form goes to the page's own URL, with `workspace` and `page` in its query. */
const SIGN_IN_PAGE = `<!DOCTYPE html>
<html lang="en">
<meta name="viewport" content="width=device-width, initial-scale=1">
<title>Platform</title>
<h1>Sign in to the platform</h1>
<form method="post">
<label>Address <input name="address"></label>
<label>Password <input name="password" type="password"></label>
<button>Continue</button>
</form>`;

class Platform {
    /** `createToken` takes a workspace and the body of the request to the API, and returns the response. */
    static async start(createToken) {
        const platform = new Platform();
        platform.createToken = createToken;
        /** The password and the workspace of each address. */
        platform.users = new Map();
        platform.server = http.createServer((request, response) => platform.answer(request, response));
        await new Promise((resolve) => platform.server.listen(0, "127.0.0.1", resolve));
        platform.signInUrl = `http://localhost:${platform.server.address().port}/sign-in`;
        return platform;
    }

    async answer(request, response) {
        const { pathname, searchParams: query } = new URL(request.url, this.signInUrl);
        if (pathname !== "/sign-in") return response.writeHead(404).end();
        const form = new URLSearchParams(await text(request));
        const user = this.users.get(form.get("address"));
        if (!user || user.password !== form.get("password")) {
            return response.writeHead(200, { "content-type": "text/html; charset=utf-8" }).end(SIGN_IN_PAGE);
        }
        if (user.workspace !== query.get("workspace")) return response.writeHead(403).end();
        const token = await this.createToken(user.workspace, { name: form.get("address"), page: query.get("page") });
        return response.writeHead(303, { location: token.console_url }).end();
    }

    async stop() {
        this.server.closeAllConnections();
        await new Promise((resolve) => this.server.close(resolve));
    }
}

module.exports = { Platform };

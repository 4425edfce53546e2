// A page of your product with the console in a frame. See docs/guides/embedding.md.
//
//   RECADERO_API_URL=http://localhost:8080 RECADERO_API_TOKEN=… PORT=3000 node docs/examples/embed.js
"use strict";

const http = require("node:http");

const { RECADERO_API_URL, RECADERO_API_TOKEN, PORT = 3000 } = process.env;

/** A link that signs its user in to one workspace, once. The admin token stays on the server. */
async function consoleUrl(workspace, user) {
    const response = await fetch(`${RECADERO_API_URL}/v1/workspaces/${encodeURIComponent(workspace)}/tokens`, {
        method: "POST",
        headers: { authorization: `Bearer ${RECADERO_API_TOKEN}`, "content-type": "application/json" },
        body: JSON.stringify({ name: user, ttl_seconds: 3600 }),
    });
    if (!response.ok) throw new Error(`${response.status} ${await response.text()}`);
    return new URL((await response.json()).console_url, RECADERO_API_URL);
}

const page = (url, theme) => `<!DOCTYPE html>
<html lang="en" style="color-scheme: ${theme}; font-family: system-ui">
<meta name="viewport" content="width=device-width, initial-scale=1">
<title>Settings</title>
<h1>Settings</h1>
<iframe title="Webhooks" src="${url}" allow="clipboard-write" style="display: block; width: 100%; border: 0"></iframe>
<script>
  const frame = document.querySelector("iframe");
  addEventListener("message", ({ source, data }) => {
    if (source === frame.contentWindow && data.type === "recadero:height") frame.style.height = data.height + "px";
  });
  // A new page in the frame begins at its top.
  frame.addEventListener("load", () => frame.getBoundingClientRect().top < 0 && frame.scrollIntoView());
</script>`;

const server = http.createServer(async (request, response) => {
    const { pathname, searchParams } = new URL(request.url, "http://localhost");
    if (pathname !== "/") return response.writeHead(404).end();
    try {
        // In your product, both come from the session of a user who may manage the workspace's webhooks.
        const url = await consoleUrl("acme", "user 17");
        const theme = searchParams.get("theme") === "dark" ? "dark" : "light";
        url.searchParams.set("embed", "true");
        url.searchParams.set("theme", theme);
        response.writeHead(200, { "content-type": "text/html; charset=utf-8", "cache-control": "no-store" });
        response.end(page(url, theme));
    } catch (error) {
        console.error(`cannot create a link to the console: ${error.message}`);
        response.writeHead(502).end("Webhooks are not available. Try again in a moment.");
    }
});
server.listen(PORT, "127.0.0.1", () => console.error(`listening on http://localhost:${server.address().port}`));

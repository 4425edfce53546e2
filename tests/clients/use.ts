// Uses the generated TypeScript client as an application would. The arguments are the URL of the API and an admin token.

import { Configuration, EndpointsApi, EventsApi, LogsApi, ProblemFromJSON, ResponseError, WorkspacesApi } from "./typescript";

// Node's own types would be another package.
declare const process: { argv: string[] };
declare function require(name: string): any;
const assert = require("node:assert/strict");
const { once } = require("node:events");

async function main() {
  const [basePath, accessToken] = process.argv.slice(2);
  const configuration = new Configuration({ basePath, accessToken });
  const [endpoints, logs, workspace] = [new EndpointsApi(configuration), new LogsApi(configuration), "ts"];
  const bodies: unknown[] = [];
  const receiver = require("node:http").createServer(async (request: unknown, response: { end(): void }) => {
    bodies.push(await require("node:stream/consumers").json(request));
    response.end();
  });
  await once(receiver.listen(0, "127.0.0.1"), "listening");

  const created = await new WorkspacesApi(configuration).setWorkspace({ workspace, newWorkspace: { plan: "any" } });
  assert.equal(created.id, workspace);
  const conditions = { "order.paid": { $or: [{ order: { id: [{ exists: true }] } }, { note: ["a"] }] } };
  const auth = { type: "basic", username: "shop", password: "secret" } as const;
  const url = `http://127.0.0.1:${receiver.address().port}/`;
  const newEndpoint = { url, events: ["order.*"], conditions, auth, success: "2xx" };
  const shown = await endpoints.createEndpoint({ workspace, newEndpoint });
  assert.deepEqual(JSON.parse(JSON.stringify(shown.conditions)), conditions);
  assert.deepEqual([shown.auth, shown.success], [{ type: "basic", username: "shop" }, "2xx"]);

  const events = [0, 1, 2, 3, 4].map((id) => ({ event_type: "order.paid", event_id: `e${id}`, order: { id } }));
  for (const newEvent of events) {
    await new EventsApi(configuration).publishEvent({ workspace, newEvent });
  }
  const at = { workspace, endpoint: shown.id };
  const deadline = Date.now() + 30_000;
  while ((await logs.listAttempts(at)).data.length < events.length) {
    assert(Date.now() < deadline, "the log lacks attempts");
    await new Promise((resolve) => setTimeout(resolve, 100));
  }
  assert.deepEqual(bodies, events);
  const pages: string[][] = [];
  let cursor: string | undefined;
  do {
    const page = await logs.listAttempts({ ...at, limit: 2, cursor });
    pages.push(page.data.map((row) => row.event_id));
    cursor = page.next_cursor ?? undefined;
  } while (cursor);
  assert.deepEqual(pages, [["e4", "e3"], ["e2", "e1"], ["e0"]]);

  const error = await endpoints.createEndpoint({ workspace, newEndpoint: { url: "ftp://a.example/", events: ["*"] } }).catch((error) => error);
  assert(error instanceof ResponseError);
  const problem = ProblemFromJSON(await error.response.json());
  assert.deepEqual([problem.status, problem.code, problem.field], [422, "invalid_url", "url"]);
  receiver.close();
  receiver.closeAllConnections();
}

main();

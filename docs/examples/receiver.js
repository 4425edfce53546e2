// Receives webhooks. Needs no packages.
//
//     WEBHOOK_SECRET=whsec_... PORT=3000 node receiver.js
//
// Set WEBHOOK_SCHEME=body to check X-Webhook-Signature instead of webhook-signature.
// While you rotate the secret, list both secrets: WEBHOOK_SECRET=whsec_new...,whsec_previous...
// For several workspaces, name the owner of each secret: WEBHOOK_SECRET="acme whsec_...,globex whsec_..."

const { createHmac, timingSafeEqual } = require("node:crypto");
const { createServer } = require("node:http");

const SECRETS = process.env.WEBHOOK_SECRET.split(",");
const TOLERANCE_SECONDS = 5 * 60;
const BODY_BYTES_MAX = 16 << 20;

// webhook-signature also covers the id and the timestamp, which prevents replay attacks.
function verifyStandard(secret, headers, body) {
  const id = headers["webhook-id"] ?? "";
  const timestamp = headers["webhook-timestamp"] ?? "";
  if (!/^\d+$/.test(timestamp) || Math.abs(Date.now() / 1000 - Number(timestamp)) > TOLERANCE_SECONDS) return false;
  const key = Buffer.from(secret.replace(/^whsec_/, ""), "base64");
  const expected = createHmac("sha256", key).update(`${id}.${timestamp}.`).update(body).digest("base64");
  // During a rotation, there is one signature for each secret.
  const signatures = (headers["webhook-signature"] ?? "").split(" ").filter((entry) => entry.startsWith("v1,"));
  return signatures.filter((signature) => isEqual(signature.slice(3), expected)).length > 0;
}

// X-Webhook-Signature covers only the body. The key is the whole secret as a string, including whsec_.
function verifyBody(secret, headers, body) {
  const expected = createHmac("sha256", secret).update(body).digest("base64");
  return isEqual(headers["x-webhook-signature"] ?? "", expected);
}

// Compares in constant time. Otherwise, the duration would reveal how much of a forged signature is correct.
function isEqual(signature, expected) {
  const [a, b] = [Buffer.from(signature), Buffer.from(expected)];
  return a.length === b.length && timingSafeEqual(a, b);
}

// Returns the workspace of a request, or null if no secret has signed it. X-Webhook-Workspace is not signed, so a secret
// with an owner is valid only for that workspace.
function verifiedWorkspace(headers, body) {
  const claimed = headers["x-webhook-workspace"] ?? "";
  for (const entry of SECRETS) {
    const [owner, secret] = entry.match(/^(.*?) (.*)$/)?.slice(1) ?? [claimed, entry];
    // Anyone can sign with an empty secret.
    if (secret !== "" && ["", owner].includes(claimed) && verify(secret, headers, body)) return owner;
  }
  return null;
}

// Returns the id and the JSON of each event in a request, in order, or null if it is not a valid batch.
function eventsOf(headers, body) {
  if (!("x-webhook-batch" in headers)) return [[headers["webhook-id"], body]];
  try {
    // An event can arrive again in a batch with another webhook-id, so recognise repeats by the id of each member.
    return JSON.parse(body).events.map((member) => [member.id, Buffer.from(JSON.stringify(member.payload))]);
  } catch {
    return null;
  }
}

const verify = process.env.WEBHOOK_SCHEME === "body" ? verifyBody : verifyStandard;

// The workspace and id of all events received so far. In production, use a unique key, and write it in the
// transaction that stores the event.
const seen = new Set();

// Processes an event after the response.
function handle(workspace, id, body) {
  console.log("handled", id, body.length, workspace);
}

const server = createServer(async (request, response) => {
  // Verify the raw bytes: they change if you parse the JSON and serialize it again.
  const chunks = [];
  let length = 0;
  for await (const chunk of request) {
    length += chunk.length;
    if (length > BODY_BYTES_MAX) return response.writeHead(413, { connection: "close" }).end();
    chunks.push(chunk);
  }
  const body = Buffer.concat(chunks);
  const workspace = verifiedWorkspace(request.headers, body);
  if (workspace === null) return response.writeHead(401).end();
  // A new URL has to confirm that it wants events.
  if (request.headers["x-webhook-event"] === "endpoint.verification") return response.end(JSON.parse(body).challenge);
  const events = eventsOf(request.headers, body);
  if (events === null) return response.writeHead(400).end();
  for (const [id, payload] of events) {
    const key = JSON.stringify([workspace, id]);
    if (seen.has(key)) continue;
    seen.add(key);
    setImmediate(handle, workspace, id, payload);
  }
  // Respond immediately, also to a duplicate.
  response.writeHead(200).end();
});
server.listen(Number(process.env.PORT ?? 3000), "127.0.0.1");

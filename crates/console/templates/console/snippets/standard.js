// WEBHOOK_SECRET=whsec_... node receiver.js
const { createHmac, timingSafeEqual } = require("node:crypto");
const { createServer } = require("node:http");

const key = Buffer.from(process.env.WEBHOOK_SECRET.replace(/^whsec_/, ""), "base64");

function isGenuine(headers, body) {
  const { "webhook-id": id, "webhook-timestamp": timestamp, "webhook-signature": signatures = "" } = headers;
  // Refuse old requests: someone may have recorded them.
  if (!(Math.abs(Date.now() / 1000 - Number(timestamp)) < 300)) return false;
  const digest = createHmac("sha256", key).update(`${id}.${timestamp}.`).update(body).digest("base64");
  const expected = Buffer.from(`v1,${digest}`);
  // While the secret is rotated, there is one signature for each secret.
  return signatures.split(" ").map((signature) => Buffer.from(signature))
    .some((signature) => signature.length === expected.length && timingSafeEqual(signature, expected));
}

createServer(async (request, response) => {
  const chunks = [];
  for await (const chunk of request) chunks.push(chunk);
  const body = Buffer.concat(chunks); // Verify the raw bytes, not parsed JSON.
  if (!isGenuine(request.headers, body)) return response.writeHead(401).end();
  const event = JSON.parse(body);
  if (request.headers["x-webhook-batch"]) {
    // Store each event. Ignore ids that you have; webhook-id only names the batch.
    for (const { type, id } of event.events) console.log(type, id);
    return response.writeHead(200).end();
  }
  console.log(event.event_type, request.headers["webhook-id"]); // Store the event here.
  // A new URL has to confirm that it wants events.
  response.writeHead(200).end(event.event_type === "endpoint.verification" ? event.challenge : "");
}).listen(process.env.PORT ?? 3000);

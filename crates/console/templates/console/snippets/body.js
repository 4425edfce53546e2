// WEBHOOK_SECRET=whsec_... node receiver.js
const { createHmac, timingSafeEqual } = require("node:crypto");
const { createServer } = require("node:http");

function isGenuine(headers, body) {
  // The key is the whole secret, including whsec_.
  const expected = createHmac("sha256", process.env.WEBHOOK_SECRET).update(body).digest();
  const received = Buffer.from(headers["x-webhook-signature"] ?? "", "base64");
  return received.length === expected.length && timingSafeEqual(received, expected);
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
  console.log(event.event_type, event.event_id); // Store the event here. Ignore ids that you already have.
  // A new URL has to confirm that it wants events.
  response.writeHead(200).end(event.event_type === "endpoint.verification" ? event.challenge : "");
}).listen(process.env.PORT ?? 3000);

// A shop before its move: services that publish to their own exchange, a small sender, and customers' receivers, which verify
// with a vendor's library. Arguments: the URL of RabbitMQ and the vendor. It prints `ready PORT`, and then takes commands:
//
//   POST /stop/HOOK   stops the old sender for an endpoint, and returns the id of the last event that it has delivered
//   POST /close       stops publishing
//   GET  /state       the endpoints, with what was published for each and what its receiver has got
const { createHmac, randomBytes } = require("node:crypto");
const http = require("node:http");
const { setTimeout: sleep } = require("node:timers/promises");
const amqp = require("amqplib");
const { vendors } = require("../rig/vendors.js");

const [amqpUrl, vendor] = process.argv.slice(2);
const TYPES = ["order.created", "order.paid", "refund.issued", "stock.counted"];
const TENANTS = ["eu:acme", "us:globex@2"];
const PUBLISHED_MAX = 20000;

function secret(number) {
  if (vendor === "svix") return `whsec_${randomBytes(24).toString("base64")}`;
  return vendor === "stripe" ? `whsec_${randomBytes(16).toString("hex")}x` : `the secret ${number} of año 2019`;
}

// `pauseMs` is how long the old sender rests after a request. It keeps up with the first endpoint only.
const hooks = [
  { tenant: TENANTS[0], events: ["order.*"], wants: /^order\./, pauseMs: 0 },
  { tenant: TENANTS[0], events: ["*"], wants: /^(order|refund)\./, pauseMs: 30 },
  { tenant: TENANTS[1], events: ["refund.issued"], wants: /^refund\./, pauseMs: 60 },
].map((hook, index) => {
  const state = { queue: [], published: [], received: [], refused: 0, sentByOld: 0 };
  return { ...hook, ...state, id: `hook-${index + 1}`, secret: secret(index) };
});
const wants = (hook, tenant, type) => hook.tenant === tenant && hook.wants.test(type);

function oldSignature(hook, id, type, body) {
  const time = Math.floor(Date.now() / 1000);
  const hmac = (key, text, encoding) => createHmac("sha256", key).update(text).digest(encoding);
  switch (vendor) {
    case "github":
      return { "x-hub-signature-256": `sha256=${hmac(hook.secret, body, "hex")}` };
    case "stripe":
      return { "stripe-signature": `t=${time},v1=${hmac(hook.secret, `${time}.${body}`, "hex")}` };
    case "shopify":
      return {
        "x-shopify-hmac-sha256": hmac(hook.secret, body, "base64"),
        "x-shopify-topic": type,
        "x-shopify-webhook-id": id,
        "x-shopify-shop-domain": hook.tenant,
        "x-shopify-api-version": "unstable",
      };
    default: {
      const signature = hmac(Buffer.from(hook.secret.slice("whsec_".length), "base64"), `${id}.${time}.${body}`, "base64");
      return { "svix-id": id, "svix-timestamp": time, "svix-signature": `v1,${signature}` };
    }
  }
}

async function send(hook) {
  while (!hook.isStopped) {
    const next = hook.queue.shift();
    if (next) {
      const { id, type, body } = next;
      const response = await fetch(hook.url, { method: "POST", headers: oldSignature(hook, id, type, body), body });
      if (!response.ok) throw new Error(`${hook.id} refuses the old sender`);
      hook.lastDelivered = id;
      hook.sentByOld += 1;
    }
    await sleep(next ? hook.pauseMs : 5);
  }
}

async function receive(hook, request, response) {
  const body = Buffer.concat(await request.toArray()).toString();
  const verify = async () => vendors[vendor]({ secret: hook.secret, headers: request.headers, body });
  const isGenuine = await verify().catch(() => false);
  if (isGenuine) hook.received.push(body);
  else hook.refused += 1;
  response.writeHead(isGenuine ? 204 : 401).end();
}

let isOpen = true;
async function publish(channel) {
  for (let number = 1; isOpen && number <= PUBLISHED_MAX; number += 1) {
    const [id, tenant, type] = [`ord.${number}`, TENANTS[Math.floor(number / 4) % 2], TYPES[number % 4]];
    // Spaces and a zero that would not survive parsing.
    const body = `{"order": "${id}",  "total": 19.90}`;
    const message = `{"id": "${id}", "tenant": "${tenant}", "customer": ${number % 17}, "data": ${body}}`;
    for (const hook of hooks.filter((hook) => wants(hook, tenant, type))) hook.published.push(body);
    channel.publish("shop.events", type, Buffer.from(message), { persistent: true });
    if (number % 2 === 0) await sleep(10);
  }
}

async function command(request) {
  const [, name, id] = request.url.split("/");
  if (name === "close") isOpen = false;
  if (name !== "stop") return hooks;
  const hook = hooks.find((hook) => hook.id === id);
  hook.isStopped = true;
  await hook.sending;
  return hook.lastDelivered;
}

const listen = (handler) =>
  new Promise((resolve) => {
    const server = http.createServer(handler).listen(0, "127.0.0.1", () => resolve(server.address().port));
  });

(async () => {
  const channel = await (await amqp.connect(amqpUrl)).createChannel();
  await channel.assertExchange("shop.events", "topic");
  await channel.assertQueue("shop.webhooks");
  await channel.bindQueue("shop.webhooks", "shop.events", "#");
  const consume = ({ content, fields: { routingKey: type } }) => {
    const [text, { id, tenant }] = [content.toString(), JSON.parse(content)];
    const body = text.slice(text.indexOf('"data": ') + '"data": '.length, -1);
    for (const hook of hooks.filter((hook) => wants(hook, tenant, type))) hook.queue.push({ id, type, body });
  };
  await channel.consume("shop.webhooks", consume, { noAck: true });
  for (const hook of hooks) {
    hook.url = `http://127.0.0.1:${await listen((request, response) => receive(hook, request, response))}/orders`;
    hook.sending = send(hook);
  }
  const port = await listen(async (request, response) => response.end(JSON.stringify(await command(request))));
  console.log(`ready ${port}`);
  await publish(channel);
})();

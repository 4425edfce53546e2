// Publishes events as services that know nothing of Recadero do: with NestJS's client and with the CloudEvents SDK.
require("reflect-metadata");
const { ClientProxyFactory, Transport } = require("@nestjs/microservices");
const amqp = require("amqplib");
const { CloudEvent, HTTP } = require("cloudevents");
const { lastValueFrom } = require("rxjs");

const url = process.argv[2];

async function withNestJs() {
  const client = ClientProxyFactory.create({
    transport: Transport.RMQ,
    options: { urls: [url], exchange: "nest.events", wildcards: true, persistent: true },
  });
  await client.connect();
  for (const pattern of ["order.placed", "stock.counted", "order.paid"]) {
    await lastValueFrom(client.emit(pattern, { shopId: 7, eventId: `nest-${pattern.split(".")[1]}`, note: "añadido" }), {
      defaultValue: null,
    });
  }
  await client.close();
}

async function withCloudEvents() {
  const connection = await amqp.connect(url);
  const channel = await connection.createConfirmChannel();
  const event = new CloudEvent({
    id: "cloud-1",
    source: "/shop",
    type: "order.paid",
    subject: "customer-9",
    tenant: "7",
    data: { total: 12.5 },
  });
  const { headers, body } = HTTP.structured(event);
  channel.publish("cloud.events", "events", Buffer.from(body), { contentType: headers["content-type"], persistent: true });
  await channel.waitForConfirms();
  await connection.close();
}

withNestJs().then(withCloudEvents);

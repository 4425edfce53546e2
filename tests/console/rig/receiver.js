// An HTTP receiver that records its requests. Tests set the status, the headers, the body and the delay of its responses.
"use strict";

const http = require("node:http");
const { setTimeout: sleep } = require("node:timers/promises");

class Receiver {
    static async start() {
        const receiver = new Receiver();
        receiver.status = 200;
        receiver.responseBody = "thank you";
        receiver.delayMs = 0;
        receiver.bodyBytesMax = Infinity;
        receiver.requests = [];
        receiver.server = http.createServer(async (request, response) => {
            const chunks = [];
            for await (const chunk of request) chunks.push(chunk);
            const body = Buffer.concat(chunks).toString();
            const status = Buffer.byteLength(body) > receiver.bodyBytesMax ? 413 : receiver.status;
            receiver.requests.push({ headers: request.headers, body, status });
            if (receiver.delayMs) await sleep(receiver.delayMs);
            response.writeHead(status, { "content-type": "text/plain", ...receiver.responseHeaders }).end(receiver.responseBody);
        });
        await new Promise((resolve) => receiver.server.listen(0, "127.0.0.1", resolve));
        receiver.url = `http://127.0.0.1:${receiver.server.address().port}/hook`;
        return receiver;
    }

    /** The ids of the events to which it responded with 200, in order of arrival. */
    deliveredIds() {
        return this.requests.filter(({ status }) => status === 200).map(({ headers }) => headers["webhook-id"]);
    }

    async stop() {
        this.server.closeAllConnections?.();
        await new Promise((resolve) => this.server.close(resolve));
    }
}

module.exports = { Receiver };

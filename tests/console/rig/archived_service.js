// `recadero serve` with Redis, RabbitMQ and an archive in a folder of its own.
"use strict";

const fs = require("node:fs");
const os = require("node:os");
const path = require("node:path");
const { pathToFileURL } = require("node:url");

const { Service } = require("./service");

/** Starts the service. Stopping it deletes the archive. `variables` are additional environment variables. */
async function serveWithArchive(variables = {}) {
    const folder = fs.mkdtempSync(path.join(os.tmpdir(), "recadero-console-archive-"));
    const service = await Service.serve({ RECADERO_ARCHIVE_URL: pathToFileURL(folder).href, ...variables });
    service.processes.push({ stop: () => fs.rmSync(folder, { recursive: true, force: true }) });
    return service;
}

module.exports = { serveWithArchive };

"""Writes the applications and endpoints of Svix as a file for `recadero endpoints apply`.

    pip install svix
    SVIX_AUTH_TOKEN=... python export_from_svix.py endpoints.json > todo.txt

The file has secrets. Standard output lists what the file cannot have, one line each, with the workspace and the
endpoint. Nothing in Svix is changed.
"""

import argparse
import json
import os
import re
import sys
import tempfile
import threading
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any, TypeVar

import httpx
from svix import Svix, SvixOptions
from svix.api import ApplicationListOptions, EndpointListOptions
from svix.exceptions import HttpError, HTTPValidationError
from svix.models import ApplicationOut, EndpointOut, ListResponseApplicationOut, ListResponseEndpointOut, Ordering

Answer = TypeVar("Answer")
Fields = dict[str, Any]

PAGE_SIZE = 250
THREADS = 8
TRIES = 10

# Older servers say filterTypes and rateLimit. The SDK would drop them, and an endpoint would get all types.
for model in (EndpointOut, ApplicationOut, ListResponseEndpointOut, ListResponseApplicationOut):
    model.model_config["extra"] = "allow"
    model.model_rebuild(force=True)


class Pace:
    """Spreads the requests of all threads, and slows them down when Svix refuses one."""

    def __init__(self, per_second: float) -> None:
        self.interval, self.next_at, self.lock = 1 / per_second, 0.0, threading.Lock()

    def call(self, request: Callable[..., Answer], *arguments: object) -> Answer:
        pause = 0.0
        for _ in range(TRIES - 1):
            self.wait(pause)
            try:
                return request(*arguments)
            except HttpError as error:
                if error.status_code not in (429, 500, 502, 503, 504):
                    raise
            # A proxy in front of Svix refuses with a body that is not JSON.
            except (json.JSONDecodeError, httpx.TransportError):
                pass
            pause = min(max(1.0, 2 * pause), 30.0)
            print(f"Svix is busy or away; waiting {pause:.0f} s", file=sys.stderr)
        self.wait(pause)
        return request(*arguments)

    def wait(self, pause: float) -> None:
        with self.lock:
            at = max(self.next_at, time.monotonic() + pause)
            self.next_at = at + self.interval
        time.sleep(max(0.0, at - time.monotonic()))


def one_line(text: str, length: int, name: str, notes: list[str]) -> str:
    line = re.sub(r"[\x00-\x1f\x7f-\x9f]+", " ", text).strip()
    if len(line) > length:
        notes.append(f"its {name} was cut to {length} characters")
    return line[:length]


def rate_of(owner: ApplicationOut | EndpointOut) -> Fields:
    events = owner.throttle_rate or (owner.model_extra or {}).get("rateLimit")
    return {"rate": {"events": events}} if events else {}


class Export:
    def __init__(self, svix: Svix, options: argparse.Namespace) -> None:
        self.svix, self.options, self.call = svix, options, Pace(options.rate).call

    def pages(self, request: Callable[..., Any], options: Callable[..., object], *arguments: str) -> Iterator[Any]:
        iterator = None
        while True:
            page = self.call(request, *arguments, options(limit=PAGE_SIZE, iterator=iterator, order=Ordering.ASCENDING))
            yield from page.data
            if page.done:
                return
            iterator = page.iterator

    def workspace(self, app: ApplicationOut) -> tuple[Fields, list[str]]:
        """Returns an application as a workspace, and the lines about what is missing from it."""
        name, notes = app.uid or app.id, []
        if not re.fullmatch(r"[\w.:@|+=-]{1,128}", name, re.ASCII) or name in (".", ".."):
            name = app.id
            notes.append(f"its uid {app.uid!r} is no workspace id, so it has Svix's id")
        fields: Fields = {"id": name, "plan": self.options.plan, "name": one_line(app.name, 200, "name", notes)}
        if rate_of(app):
            notes.append("its rate now applies to each endpoint without a rate of its own")
        if app.metadata:
            notes.append(f"the application's metadata is not kept: {', '.join(app.metadata)}")
        lines, endpoints = [f"{name}\t-\t{note}" for note in notes], []
        for endpoint in self.pages(self.svix.endpoint.list, EndpointListOptions, app.id):
            entry, notes = self.endpoint(app.id, endpoint)
            endpoints.append(entry)
            lines += [f"{name}\t{endpoint.id}\t{note}" for note in notes]
        return fields | rate_of(app) | {"endpoints": endpoints}, lines

    def endpoint(self, app: str, endpoint: EndpointOut) -> tuple[Fields, list[str]]:
        # An endpoint with an obstacle stays disabled, because its receiver would get other requests than today.
        obstacles: list[str] = []
        notes: list[str] = []
        fields: Fields = {
            "external_id": endpoint.id,
            "url": endpoint.url,
            "description": one_line(endpoint.description, 500, "description", notes),
            "events": endpoint.event_types or (endpoint.model_extra or {}).get("filterTypes") or ["*"],
        }
        if endpoint.metadata:
            fields["metadata"] = endpoint.metadata
        key = self.call(self.svix.endpoint.get_secret, app, endpoint.id).key
        if key.startswith("whpk_"):
            fields["ed25519"] = True
            obstacles.append("Svix withholds its Ed25519 key: give the receiver the new public key")
        else:
            fields["ed25519_key" if key.startswith("whsk_") else "secret"] = key
        headers = self.call(self.svix.endpoint.get_headers, app, endpoint.id)
        if headers.headers:
            fields["headers"] = headers.headers
        if headers.sensitive:
            obstacles.append(f"Svix withholds these headers, so add them: {', '.join(sorted(headers.sensitive))}")
        if endpoint.channels and self.options.channel_field:
            fields["conditions"] = {"*": {self.options.channel_field: endpoint.channels}}
        elif endpoint.channels:
            obstacles.append(f"it gets only the channels {', '.join(endpoint.channels)}: see --channel-field")
        obstacles += self.transformation(app, endpoint.id)
        if endpoint.disabled:
            obstacles.append("it is disabled in Svix: do not enable it")
        if obstacles or not self.options.enable:
            fields["status"] = "disabled"
        return fields | rate_of(endpoint), obstacles + notes

    def transformation(self, app: str, endpoint: str) -> list[str]:
        try:
            found = self.call(self.svix.endpoint.transformation.get, app, endpoint)
        except HttpError as error:
            # The open-source server has no transformations.
            if error.status_code in (404, 501):
                return []
            return [f"whether it has a transformation is unknown (HTTP {error.status_code})"]
        return ["it has a transformation: publish the payload as it is to arrive"] if found.enabled else []

    def run(self) -> list[Fields]:
        apps = list(self.pages(self.svix.application.list, ApplicationListOptions))
        workspaces: list[Fields] = []
        shown_at, todo = time.monotonic(), 0
        print(f"{len(apps)} applications", file=sys.stderr)
        with ThreadPoolExecutor(THREADS) as pool:
            for workspace, lines in pool.map(self.workspace, apps):
                workspaces.append(workspace)
                todo += len(lines)
                print(*(f"{line}\n" for line in lines), sep="", end="")
                if time.monotonic() - shown_at >= 5 or len(workspaces) == len(apps):
                    shown_at = time.monotonic()
                    print(f"{len(workspaces)} of {len(apps)} read; {todo} things to look at", file=sys.stderr)
        return workspaces


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("file", type=Path, help="where to write")
    parser.add_argument("--server-url", default=os.environ.get("SVIX_SERVER_URL"), help="of your own Svix server")
    parser.add_argument("--rate", type=float, default=25, help="requests per second (default: 25)")
    parser.add_argument("--plan", default="standard", help="the plan of all workspaces (default: standard)")
    parser.add_argument("--channel-field", metavar="PATH", help="where payloads have their channels, as in project.id")
    parser.add_argument("--enable", action="store_true", help="leave only endpoints disabled that need your attention")
    options, token = parser.parse_args(), os.environ.get("SVIX_AUTH_TOKEN", "").strip()
    if not token or options.rate <= 0:
        parser.error("set SVIX_AUTH_TOKEN to an API key of Svix" if not token else "--rate must be above 0")
    svix = Svix(token, SvixOptions(server_url=options.server_url, retry_schedule=[]))
    try:
        # Only its owner can read this file, and an export that fails leaves the previous one.
        with tempfile.TemporaryDirectory(dir=options.file.parent) as directory:
            text = json.dumps({"workspaces": Export(svix, options).run()}, indent=1)
            partial = Path(directory, "export")
            partial.touch(mode=0o600)
            partial.write_text(text + "\n", encoding="utf-8")
            partial.replace(options.file)
    except (HttpError, HTTPValidationError, httpx.HTTPError, ValueError, OSError) as error:
        sys.exit(f"nothing was written: {error}")


if __name__ == "__main__":
    main()

"""The data of `benches/interfaces`: a workspace of any size, and a platform of many small ones."""

import random
import time
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from typing import Any

from running import request, send, send_each, until, waiting

EVENTS_AT_ONCE = 20_000
REQUESTS_AT_ONCE = 4
# With 1,000 endpoints, so many values for each nearly fill a workspace's limit for conditions.
CONDITION_VALUES = 18
ARCHIVE_INTERVAL_SECONDS = 2


@dataclass
class Customer:
    """A workspace with one endpoint for each kind of data, and an event of each."""

    workspace: str
    url: str
    delivering: str
    delivered_event: str
    disabled: str
    waiting_event: str
    dropping: str
    dropped_event: str


def add_endpoint(workspace: str, url: str, event_type: str, **settings: Any) -> str:
    return str(request("POST", f"{workspace}/endpoints", {"url": url, "events": [event_type], **settings})["id"])


def fill(workspace: str, endpoint: str, event_type: str, events: int) -> str:
    """Gives a disabled endpoint a backlog. Returns the id of the newest event."""
    path, newest = f"{workspace}/endpoints/{endpoint}", ""
    while (missing := events - waiting(path)) > 0:
        expected = waiting(path) + min(missing, EVENTS_AT_ONCE)
        newest = send(workspace, min(missing, EVENTS_AT_ONCE), event_type=event_type)
        until("the events wait", lambda: waiting(path) >= expected)  # noqa: B023
    return newest


def add_customer(workspace: str, receiver: str, endpoints: int, lanes: int, events: int) -> Customer:
    """Three endpoints get so many events each. The others have conditions, and about one waiting event per lane."""
    request("PUT", workspace, {"plan": "advanced", "name": f"{workspace} & Co"})
    url = f"{receiver}/{workspace}"
    types = ["contact.updated", "message.sent", "message.received"]
    delivering, disabled, dropping = (add_endpoint(workspace, url, it, lanes=lanes, status="disabled") for it in types)
    other = ""
    for _ in range(endpoints - len(types)):
        pattern = {"note": [{"anything-but": [random.randbytes(4).hex() for _ in range(CONDITION_VALUES)]}]}
        conditions = {"comment.created": pattern}
        other = add_endpoint(workspace, url, "comment.created", lanes=lanes, status="disabled", conditions=conditions)
    fill(workspace, other, "comment.created", lanes)

    dropped_event = fill(workspace, dropping, "message.received", events)
    request("POST", f"{workspace}/endpoints/{dropping}/enable", {"backlog": "discard"})
    waiting_event = fill(workspace, disabled, "message.sent", events)
    delivered_event = fill(workspace, delivering, "contact.updated", events)
    request("POST", f"{workspace}/endpoints/{delivering}/enable", {})
    until("the events have arrived", lambda: waiting(f"{workspace}/endpoints/{delivering}") == 0)
    time.sleep(3 * ARCHIVE_INTERVAL_SECONDS)
    return Customer(workspace, url, delivering, delivered_event, disabled, waiting_event, dropping, dropped_event)


def add_platform(workspaces: int, receiver: str) -> None:
    """Each workspace has one to three endpoints and an event. In one of ten an endpoint fails, or is disabled."""

    def add(number: int) -> str:
        workspace = f"customer-{random.randbytes(5).hex()}"
        request("PUT", workspace, {"plan": "advanced", "name": f"Customer {number}"})
        url = f"{receiver}/down" if number % 20 == 0 else f"{receiver}/up"
        add_endpoint(workspace, url, "*", status="disabled" if number % 20 == 1 else "enabled")
        for _ in range(number % 3):
            add_endpoint(workspace, f"{receiver}/up", "contact.updated", description=f"For team {number}")
        return workspace

    with ThreadPoolExecutor(REQUESTS_AT_ONCE) as threads:
        ids = list(threads.map(add, range(workspaces)))
    send_each(ids)
    last = f"{ids[-1]}/endpoints"
    until("the events have arrived", lambda: all(it["last_attempt"] for it in request("GET", last)["data"]))
    time.sleep(3 * ARCHIVE_INTERVAL_SECONDS)

"""Finds events that a receiver has missed, and has them sent again.

    python find_missed.py ENDPOINT < sequence_numbers

ENDPOINT is the endpoint in the API, such as
https://hooks.example/v1/workspaces/acme/endpoints/ep_1. The environment variable TOKEN is an API token. The input has the
X-Webhook-Sequence of each request that the receiver has accepted, one per line.
"""

import json
import os
import sys
import urllib.error
import urllib.request
from urllib.parse import quote


def call(method, url):
    headers = {"Authorization": f"Bearer {os.environ['TOKEN']}"}
    with urllib.request.urlopen(urllib.request.Request(url, method=method, headers=headers)) as response:
        return json.load(response)


def events(endpoint, after):
    """Yields what became of each event with a higher number."""
    url = f"{endpoint}/sequence?limit=500&after={after}"
    while True:
        page = call("GET", url)
        if page.get("incomplete"):
            print(f"warning: events may be missing from {url}", file=sys.stderr)
        yield from page["data"]
        if page["next_cursor"] is None:
            return
        url = f"{endpoint}/sequence?limit=500&cursor={page['next_cursor']}"


def main():
    endpoint = sys.argv[1]
    received = {int(line) for line in sys.stdin if line.strip()}
    # Earlier events were sent before the receiver recorded numbers.
    for event in events(endpoint, min(received, default=1) - 1):
        if event["state"] not in ("delivered", "dropped") or event["sequence"] in received:
            continue
        try:
            call("POST", f"{endpoint}/events/{quote(event['event_id'], safe='')}/resend")
            result = "sent again"
        except urllib.error.HTTPError as error:
            result = json.load(error)["detail"]
        print(event["sequence"], event["event_id"], event["state"], result, sep="\t")


main()

"""Receives webhooks. Needs only Python's standard library.

    WEBHOOK_SECRET=whsec_... PORT=3000 python receiver.py

Set WEBHOOK_SCHEME=body to check X-Webhook-Signature instead of webhook-signature.
While you rotate the secret, list both secrets: WEBHOOK_SECRET=whsec_new...,whsec_previous...
For several workspaces, name the owner of each secret: WEBHOOK_SECRET="acme whsec_...,globex whsec_..."
"""

import base64
import hmac
import json
import os
import queue
import threading
import time
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

SECRETS = os.environ["WEBHOOK_SECRET"].split(",")
SCHEME = os.environ.get("WEBHOOK_SCHEME", "standard")
TOLERANCE_SECONDS = 5 * 60
BODY_BYTES_MAX = 16 << 20


def verify_standard(secret, headers, body):
    """webhook-signature also covers the id and the timestamp, which prevents replay attacks."""
    event, timestamp = headers.get("webhook-id", ""), headers.get("webhook-timestamp", "")
    if not timestamp.isdecimal() or abs(time.time() - int(timestamp)) > TOLERANCE_SECONDS:
        return False
    key = base64.b64decode(secret.removeprefix("whsec_"))
    signed = f"{event}.{timestamp}.".encode() + body
    expected = base64.b64encode(hmac.digest(key, signed, "sha256"))
    # During a rotation, there is one signature for each secret.
    signatures = [entry[3:] for entry in headers.get("webhook-signature", "").split() if entry.startswith("v1,")]
    return any([hmac.compare_digest(expected, signature.encode()) for signature in signatures])


def verify_body(secret, headers, body):
    """X-Webhook-Signature covers only the body. The key is the whole secret as a string, including whsec_."""
    expected = base64.b64encode(hmac.digest(secret.encode(), body, "sha256"))
    return hmac.compare_digest(expected, headers.get("X-Webhook-Signature", "").encode())


def verified_workspace(headers, body):
    """The workspace of a request, or None if no secret has signed it. X-Webhook-Workspace is not signed, so a secret
    with an owner is valid only for that workspace."""
    claimed = headers.get("X-Webhook-Workspace", "")
    for entry in SECRETS:
        owner, secret = entry.split(" ", 1) if " " in entry else (claimed, entry)
        # Anyone can sign with an empty secret.
        if secret and claimed in ("", owner) and verify(secret, headers, body):
            return owner
    return None


def events_of(headers, body):
    """The id and the JSON of each event in a request, in order."""
    if "X-Webhook-Batch" not in headers:
        return [(headers["webhook-id"], body)]
    # An event can arrive again in a batch with another webhook-id, so recognise repeats by the id of each member.
    members = json.loads(body)["events"]
    return [(member["id"], json.dumps(member["payload"], separators=(",", ":")).encode()) for member in members]


verify = verify_body if SCHEME == "body" else verify_standard

# The workspace and id of all events received so far. In production, use a unique key, and write it in the
# transaction that stores the event.
seen = set()
work = queue.Queue()


class Receiver(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def do_POST(self):
        length = int(self.headers.get("Content-Length", 0))
        if length > BODY_BYTES_MAX:
            return self.respond(413)
        # Verify the raw bytes: they change if you parse the JSON and serialize it again.
        body = self.rfile.read(length)
        workspace = verified_workspace(self.headers, body)
        if workspace is None:
            return self.respond(401)
        # A new URL has to confirm that it wants events.
        if self.headers.get("X-Webhook-Event") == "endpoint.verification":
            return self.respond(200, json.loads(body)["challenge"].encode())
        try:
            events = events_of(self.headers, body)
        except (KeyError, TypeError, ValueError):
            return self.respond(400)
        for event, payload in events:
            if (workspace, event) not in seen:
                seen.add((workspace, event))
                work.put((workspace, event, payload))
        # Respond immediately, also to a duplicate.
        self.respond(200)

    def respond(self, status, body=b""):
        self.send_response(status)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *_):
        pass


def handle():
    """Processes the events, independently of the responses."""
    while True:
        workspace, event, body = work.get()
        print("handled", event, len(body), workspace, flush=True)


threading.Thread(target=handle, daemon=True).start()
ThreadingHTTPServer(("127.0.0.1", int(os.environ.get("PORT", "3000"))), Receiver).serve_forever()

# WEBHOOK_SECRET=whsec_... python receiver.py
import base64
import hmac
import json
import os
import time
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

KEY = base64.b64decode(os.environ["WEBHOOK_SECRET"].removeprefix("whsec_"))


def is_genuine(headers, body):
    event_id, timestamp = headers.get("webhook-id", ""), headers.get("webhook-timestamp", "")
    # Refuse old requests: someone may have recorded them.
    if not timestamp.isdecimal() or abs(time.time() - int(timestamp)) > 300:
        return False
    signed = f"{event_id}.{timestamp}.".encode() + body
    expected = b"v1," + base64.b64encode(hmac.digest(KEY, signed, "sha256"))
    # While the secret is rotated, there is one signature for each secret.
    signatures = headers.get("webhook-signature", "").encode().split()
    return any(hmac.compare_digest(expected, signature) for signature in signatures)


class Receiver(BaseHTTPRequestHandler):
    def do_POST(self):
        body = self.rfile.read(int(self.headers["Content-Length"]))  # Verify the raw bytes, not parsed JSON.
        genuine, answer = is_genuine(self.headers, body), b""
        if genuine and "X-Webhook-Batch" in self.headers:
            # Store each event. Ignore ids that you have; webhook-id only names the batch.
            for member in json.loads(body)["events"]:
                print(member["type"], member["id"], flush=True)
        elif genuine:
            event = json.loads(body)
            print(event["event_type"], self.headers["webhook-id"], flush=True)  # Store the event here.
            if event["event_type"] == "endpoint.verification":
                answer = event["challenge"].encode()  # Confirms that this URL wants events.
        self.send_response(200 if genuine else 401)
        self.send_header("Content-Length", str(len(answer)))
        self.end_headers()
        self.wfile.write(answer)


ThreadingHTTPServer(("", int(os.environ.get("PORT", "3000"))), Receiver).serve_forever()

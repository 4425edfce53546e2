# WEBHOOK_SECRET=whsec_... python receiver.py
import base64
import hmac
import json
import os
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

KEY = os.environ["WEBHOOK_SECRET"].encode()  # The whole secret, including whsec_.


def is_genuine(headers, body):
    expected = base64.b64encode(hmac.digest(KEY, body, "sha256"))
    return hmac.compare_digest(expected, headers.get("X-Webhook-Signature", "").encode())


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
            print(event["event_type"], event["event_id"], flush=True)  # Store the event. Ignore ids that you have.
            if event["event_type"] == "endpoint.verification":
                answer = event["challenge"].encode()  # Confirms that this URL wants events.
        self.send_response(200 if genuine else 401)
        self.send_header("Content-Length", str(len(answer)))
        self.end_headers()
        self.wfile.write(answer)


ThreadingHTTPServer(("", int(os.environ.get("PORT", "3000"))), Receiver).serve_forever()

"""A receiver that answers challenges as the library of Standard Webhooks tells it to. Prints its port.

The query of its URL has its key: `secret`, or `id` and `public_key`. Without one, it sends back the request's headers.
"""

import http.server
import urllib.parse

from standardwebhooks import Webhook, WebhookAsymmetric


class Handler(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        self.rfile.read(int(self.headers["content-length"]))
        key, challenge = dict(urllib.parse.parse_qsl(self.path.partition("?")[2])), self.headers["webhook-challenge"]
        self.send_response(204 if key else 200)
        if key:
            webhook = Webhook(key["secret"]) if "secret" in key else WebhookAsymmetric(key["id"], [key["public_key"]])
            self.send_header("webhook-challenge-response", webhook.endpoint_verification_response(challenge))
        else:
            self.send_header("webhook-challenge", challenge)
            self.send_header("webhook-challenge-response", challenge)
        self.end_headers()


server = http.server.HTTPServer(("127.0.0.1", 0), Handler)
print("port", server.server_port, flush=True)
server.serve_forever()

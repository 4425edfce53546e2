"""Answers like Svix, with bodies that the models of its SDK write.

    svix_server.py APPLICATIONS RECEIVER_URL

Every second application has an endpoint. The first ones have what is hard to carry over.
"""

import base64
import itertools
import json
import sys
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from urllib.parse import parse_qs, urlsplit

from svix import models

COUNT, RECEIVER = int(sys.argv[1]), sys.argv[2]
TIMES = {"created_at": "2026-01-31T08:00:00Z", "updated_at": "2026-01-31T08:00:00Z", "metadata": {}}
# U+0092 is an apostrophe of Windows that was decoded as Latin-1. YAML allows it only as an escape.
METADATA = {"crm": "007\n", "owner": "O\x92Neill"}
ENDPOINTS = {
    0: {"event_types": ["order.paid"], "throttle_rate": 7, "description": "Año\n🦀", "metadata": METADATA},
    2: {"channels": ["blue", "green"]},
    4: {"disabled": True},
}
WITHHELD, ED25519, TRANSFORMED, OF_OLD_SERVER, MANY = 6, 8, 10, 12, 14
requests = itertools.count()


def dump(model):
    return model.model_dump(mode="json", by_alias=True)


def page(model, items, query):
    start = int(query.get("iterator", [0])[0])
    end = min(start + min(int(query["limit"][0]), 100), len(items))
    return dump(model(data=items[start:end], iterator=str(end), done=end == len(items)))


def endpoints(number):
    own = {"url": f"{RECEIVER}/{number}", "description": ""} | TIMES | ENDPOINTS.get(number, {})
    return [models.EndpointOut(id=f"ep_{number}_{n}", **own) for n in range(120 if number == MANY else 1 - number % 2)]


APPS = [
    models.ApplicationOut(id=f"app_{n}", uid=f"shop-{n}" if n % 3 != 1 else None, name="Shop", **TIMES)
    for n in range(COUNT)
]


def answer(path, query):
    if not path:
        return page(models.ListResponseApplicationOut, APPS, query)
    number = int(path[0].removeprefix("app_"))
    match path[3:]:
        case []:
            listed = page(models.ListResponseEndpointOut, endpoints(number), query)
            if number == OF_OLD_SERVER:
                del listed["data"][0]["eventTypes"], listed["data"][0]["throttleRate"]
                listed["data"][0] |= {"filterTypes": ["order.placed"], "rateLimit": 3}
            return listed
        case ["secret"]:
            key = base64.b64encode(f"{number:024}".encode()).decode()
            return dump(models.EndpointSecretOut(key=("whpk_" if number == ED25519 else "whsec_") + key))
        case ["headers"]:
            sensitive = ["Authorization"] if number == WITHHELD else []
            return dump(models.EndpointHeadersOut(headers={"X-Shop": f"#{number}"}, sensitive=sensitive))
        case ["transformation"]:
            return dump(models.EndpointTransformationOut(code="…", enabled=number == TRANSFORMED))


class Handler(BaseHTTPRequestHandler):
    protocol_version, wbufsize = "HTTP/1.1", -1

    def do_GET(self):
        url, count = urlsplit(self.path), next(requests)
        if self.headers["Authorization"] != "Bearer testsk_right":
            status, body = 401, '{"code": "authentication_failed", "detail": "Invalid token"}'
        elif count in (1, 70):
            status, body = 429, "slow down" if count == 1 else '{"code": "rate_limit", "detail": "Too many requests"}'
        else:
            status, body = 200, json.dumps(answer(url.path.split("/")[4:], parse_qs(url.query)))
        self.send_response(status)
        self.send_header("Content-Length", len(body))
        self.end_headers()
        self.wfile.write(body.encode())

    def log_message(self, *_):
        pass


server = ThreadingHTTPServer(("127.0.0.1", 0), Handler)
print(f"ready {server.server_port}", flush=True)
server.serve_forever()

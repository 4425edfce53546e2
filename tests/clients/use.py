"""Uses both generated Python clients as an application would. It takes the API's URL and an admin token."""

import json
import queue
import sys
import threading
import time
from http.server import BaseHTTPRequestHandler, HTTPServer

import recadero
from recadero_client import AuthenticatedClient, models
from recadero_client.api.endpoints import create_endpoint, get_endpoint
from recadero_client.api.logs import list_attempts

URL, TOKEN = sys.argv[1:]
CONDITIONS = {"order.paid": {"$or": [{"order": {"id": [{"numeric": [">=", 0]}]}}, {"note": [{"prefix": "a"}, None]}]}}
bodies = queue.Queue()


class Receiver(BaseHTTPRequestHandler):
    def do_POST(self):
        bodies.put(json.loads(self.rfile.read(int(self.headers["content-length"]))))
        self.send_response(204)
        self.end_headers()


receiver = HTTPServer(("127.0.0.1", 0), Receiver)
threading.Thread(target=receiver.serve_forever, daemon=True).start()
client = recadero.ApiClient(recadero.Configuration(host=URL, access_token=TOKEN))
workspaces, endpoints, logs = recadero.WorkspacesApi(client), recadero.EndpointsApi(client), recadero.LogsApi(client)

settings = recadero.NewWorkspace(plan="any", notify=["josé@a.example"])
assert workspaces.set_workspace("py", new_workspace=settings).id == "py"
settings = {
    "url": f"http://127.0.0.1:{receiver.server_port}/",
    "events": ["order.*"],
    "conditions": CONDITIONS,
    "success": [200, 204],
    "auth": {"type": "basic", "username": "shop", "password": "secret"},
}
endpoint = endpoints.create_endpoint("py", recadero.NewEndpoint.from_dict(settings))
shown = endpoint.to_dict()
assert (shown["conditions"], shown["success"], shown["auth"]["username"]) == (CONDITIONS, [200, 204], "shop"), shown
assert workspaces.create_token("py", recadero.NewToken(scopes=["endpoints:read"])).token

for number in range(5):
    event = {"event_type": "order.paid", "event_id": f"e{number}", "order": {"id": number}}
    recadero.EventsApi(client).publish_event("py", recadero.NewEvent.from_dict(event))
    assert bodies.get(timeout=30) == event
deadline = time.monotonic() + 30
while len(logs.list_attempts("py", endpoint.id).data) < 5:
    assert time.monotonic() < deadline, "the log lacks attempts"
    time.sleep(0.1)
pages = [logs.list_attempts("py", endpoint.id, limit=2)]
while pages[-1].next_cursor:
    pages.append(logs.list_attempts("py", endpoint.id, limit=2, cursor=pages[-1].next_cursor))
assert [[row.event_id for row in page.data] for page in pages] == [["e4", "e3"], ["e2", "e1"], ["e0"]], pages

try:
    endpoints.create_endpoint("py", recadero.NewEndpoint(url="ftp://a.example/", events=["*"]))
except recadero.ApiException as error:
    assert (error.status, error.data.code, error.data.var_field) == (422, "invalid_url", "url"), error
else:
    raise AssertionError("an invalid URL was accepted")

other = AuthenticatedClient(URL, TOKEN)
assert get_endpoint.sync("py", endpoint.id, client=other).to_dict()["conditions"] == CONDITIONS
assert len(list_attempts.sync("py", endpoint.id, client=other).data) == 5
created = create_endpoint.sync("py", client=other, body=models.NewEndpoint.from_dict(settings))
assert created.to_dict()["conditions"] == CONDITIONS, created
refused = create_endpoint.sync("py", client=other, body=models.NewEndpoint(url="ftp://a.example/", events=["*"]))
assert refused.code == models.Code.INVALID_URL, refused

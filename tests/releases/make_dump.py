"""Lets the binary of a release fill a store with all that it can keep, and saves the store. See `make-dump --help`."""

import argparse
import contextlib
import datetime
import json
import os
import shutil
import signal
import subprocess
import threading
import urllib.parse
from pathlib import Path

from releases import (
    ENCRYPTION,
    QUOTA_LIMIT,
    RECEIVER_URL,
    RETRY_SECONDS,
    Broker,
    Installation,
    copy_of_archive,
    event,
    event_path,
    observe,
)
from stores import Clock, Proxy, Store, wait_for, write_lines

MINUTE, HOUR = 60, 3600
# A test that forgets to set the clock fails at once, because all in the dump has expired. The minute is far from the
# end of the hour, at which the statistics move on.
DATE = "2024-03-05T12:05:00+00:00"
# With 1,024 partitions, the first two are in partitions whose hash tag is the same in all formats. The dot also
# separates the parts of a lane's name.
SHOP, OUTAGES = "shop.example-72", "outages-example-80"
FAILING, EXHAUSTED, PAUSED, RESUMED, NEVER_SET, DELETED, NEWER = (
    f"{name}-example" for name in ("failing", "exhausted", "paused", "resumed", "never-set", "deleted", "newer")
)
NEWEST = "newest-example"
CONTACTS = [f"contact-{number}" for number in range(5)]
TRACE = {"traceparent": "00-0123456789abcdef0123456789abcdef-0123456789abcdef-01"}
# With more partitions, the maintenance needs minutes to find the work that a killed process has left.
SWEPT_AT_ONCE = 16
ALL_ROLES = "api,router,deliverer,notifier"
NO_NOTIFIER = "api,router,deliverer"


class Story:
    """What happens to an installation in the day before its dump. Endpoints are named after the state they end in."""

    def __init__(self, site, end):
        self.site, self.api, self.end, self.responses = site, site.api, end, site.receiver.responses
        self.endpoints, self.deleted, self.workspaces, self.published = {}, {}, {}, []
        self.facts = {"notice_secret": None, "credentials": {}}

    def tell(self):
        """Returns the facts that `observe` needs."""
        self.yesterday()
        self.hours_ago()
        self.within_the_hour()
        self.outage()
        self.crash()
        self.without_deliverers()
        self.interruptions()
        return self.facts | {
            "endpoints": self.endpoints,
            "deleted": self.deleted,
            "paths": self.paths(),
            "plans": {f"/v1/workspaces/{PAUSED}": self.workspaces[PAUSED]},
            "retrying": ["retrying", "widened"],
            "stopped": [
                name
                for name in (
                    "manual",
                    "narrowed",
                    "overflowed",
                    "exhausted",
                    "paused",
                    "paused-and-disabled",
                    "gone",
                    "unverified",
                )
                if name in self.endpoints
            ],
            "quota": ["failing", "exhausted"],
            "ids_seen": [
                [workspace, body["event_id"]] for at, workspace, body in self.published if at > self.end - HOUR
            ],
            "new": [[SHOP, "message.sent"], [OUTAGES, "message.sent"], [EXHAUSTED, "message.sent"]]
            + [
                [endpoint["workspace"], endpoint["events"][0], contact]
                for endpoint in self.endpoints.values()
                if endpoint["has_lanes"]
                for contact in CONTACTS
            ],
        }

    def yesterday(self):
        """Creates the workspaces and endpoints. The rotation and the ids of this day have expired in the dump."""
        with self.phase(26 * HOUR, ALL_ROLES):
            self.is_first = self.site.store.format() == 1
            self.workspace(SHOP, plan="advanced", name="Tienda de ejemplo ñ", notify=["ana@example.com"], locale="es")
            self.workspace(OUTAGES, plan="enterprise", name="Example", notify=["a@example.org", "b@example.org"])
            for workspace in (FAILING, EXHAUSTED, PAUSED, RESUMED, DELETED):
                self.workspace(workspace, plan="advanced", notify=[f"{workspace}@example.com"])
            self.workspace("free-example", plan="free")
            headers = {"X-Api-Key": "example-key"} | ({"X-Webhook-Sequence": "its own"} if self.is_first else {})
            self.endpoint(SHOP, "healthy", description="Añade «pedidos»", headers=headers)
            for name in ("rotated", "manual", "purged"):
                self.endpoint(SHOP, name)
            self.endpoint(SHOP, "narrowed", ["contact.created"], lanes=4)
            self.endpoint(SHOP, "overflowed", ["contact.updated"])
            self.endpoint(SHOP, "unused", ["conversation.closed"])
            self.endpoint(OUTAGES, "retrying")
            self.endpoint(OUTAGES, "widened", ["contact.created"])
            self.endpoint(OUTAGES, "leased", ["message.received"])
            self.endpoint(OUTAGES, "dropping", ["contact.updated"])
            self.endpoint(FAILING, "failing")
            self.endpoint(EXHAUSTED, "exhausted")
            self.endpoint(PAUSED, "paused")
            self.endpoint(PAUSED, "paused-and-disabled", ["*"])
            self.endpoint(RESUMED, "resumed")
            self.endpoint(NEVER_SET, "drained", lanes=3)
            self.endpoint(DELETED, "of-deleted-workspace")
            if self.site.store.format() >= 5:
                self.features_of_format_5()
            self.rotate("manual")
            self.send(SHOP, "yesterday", 2)
            self.send(DELETED, "yesterday", 1)
            self.settle()

    def hours_ago(self):
        """Fills logs, statistics and dropped lists."""
        with self.phase(3 * HOUR, ALL_ROLES, timeout="300ms", quota_limit="100"):
            self.send(SHOP, "kept", 4)
            self.send(SHOP, "kept-in-lanes", 4, "contact.created")
            self.send(OUTAGES, "kept-before-widening", 2, "contact.created")
            self.send(PAUSED, "kept", 1)
            self.send(NEVER_SET, "kept", 3)
            for response in (500, "close", "hang", 404):
                self.responses["dropping"] = response
                self.send(OUTAGES, f"dropped-{response}", 1, "contact.updated")
                self.settle()
            self.responses["purged"] = 500
            self.publish(event(SHOP, "a/b:c?d%", text='ñ 😀 "quoted"\n', number=1.50, headers=TRACE))
            self.settle()
            self.responses.clear()
            self.api("PATCH", self.path("drained"), {"lanes": 2})
            self.api("POST", f"{self.path('dropping')}/dropped/dropped-404-0/resend")
            self.api("POST", f"{self.path('healthy')}/test", {"event_type": "message.sent"})
            self.api("DELETE", f"/v1/workspaces/{DELETED}")
            self.deleted["of-deleted-workspace"] = self.endpoints.pop("of-deleted-workspace")
            self.settle()
            if not self.is_first:
                self.features_of_the_second_release()
            self.send_notices()

    def features_of_the_second_release(self):
        rate = {"events": 500, "per_seconds": 1, "burst": 50}
        self.workspace(NEWER, plan="advanced", rate=rate, keep_payloads=False, log_days=2)
        self.endpoint(
            NEWER,
            "conditional",
            rate=rate,
            recover=True,
            ed25519=True,
            conditions={"message.sent": {"contact": {"id": [{"anything-but": CONTACTS[1]}]}}},
            auth={"type": "basic", "username": "example", "password": "example-password"},
        )
        https = RECEIVER_URL.replace("http", "https")
        self.api("PATCH", self.path("unused"), {"url": f"{https}/unused", "client_certificate": self.certificate()})
        oauth = {
            "type": "oauth2",
            "token_url": f"{RECEIVER_URL}/token",
            "client_id": "example",
            "client_secret": "example",
        }
        self.endpoint(NEWER, "gone", auth=oauth)
        self.endpoint(NEWER, "replaying", ["contact.created", "contact.updated"])
        self.facts["notice_secret"] = self.api(
            "PUT", f"/v1/workspaces/{EXHAUSTED}/notices/webhook", {"url": f"{RECEIVER_URL}/notices"}
        )["secret"]
        self.api("PUT", f"/v1/workspaces/{EXHAUSTED}/notices/slack", {"url": f"{RECEIVER_URL}/slack"})
        self.responses["replaying"] = 500
        self.send(NEWER, "to-replay", 2, "contact.created")
        self.send(NEWER, "filtered", 2)
        self.settle()
        self.responses.clear()
        self.api("POST", f"{self.path('replaying')}/disable")
        self.send(NEWER, "skipped", 1, "contact.updated")
        self.api("PATCH", self.path("replaying"), {"events": ["contact.created"]})
        self.api("POST", f"{self.path('replaying')}/enable", {})
        self.settle()

    def features_of_format_5(self):
        self.workspace(NEWEST, plan="advanced")
        conditions = {"message.*": {"contact": {"id": [{"anything-but": CONTACTS[1]}]}}}
        fields = {"timeout_seconds": 3, "on_exhausted": "hold", "success": "2xx", "external_id": "example-1"}
        self.endpoint(NEWEST, "wildcard", ["message.*"], conditions=conditions, **fields)
        self.send(NEWEST, "filtered", 3)
        self.settle()

    def within_the_hour(self):
        """Lets events wait for disabled endpoints. Their ids are in different buckets of the dedupe window."""
        with self.phase(50 * MINUTE, "api,router"):
            self.send(RESUMED, "held", 2)
            self.api("PUT", f"/v1/workspaces/{RESUMED}", {"plan": "free"})
        with self.phase(45 * MINUTE, ALL_ROLES):
            self.rotate("rotated")
            if not self.is_first:
                self.rotate("rotated")
            self.api("POST", f"{self.path('manual')}/disable")
            self.send(SHOP, "discarded", 1)
            self.api("POST", f"{self.path('manual')}/enable", {"backlog": "discard"})
            for name in ("manual", "narrowed", "overflowed", "purged", "paused-and-disabled"):
                self.api("POST", f"{self.path(name)}/disable")
            self.send(SHOP, "first-generation", 7, "contact.created")
            self.api("PATCH", self.path("narrowed"), {"lanes": 2})
            self.send(SHOP, "second-generation", 6, "contact.created")
            self.send(SHOP, "shared", 2)
            self.publish(event(SHOP, "large-and-shared", text="example ñ " * 1000, headers=TRACE))
            self.api("POST", f"{event_path(self.endpoints['manual'], 'kept-3')}/resend")
            self.settle("healthy", "rotated")
            self.send_notices()

    def outage(self):
        """Uses up the quota of one workspace, and most of another's. Their e-mails cannot be sent."""
        self.site.mailbox.refuses = True
        self.responses.update(failing=500, exhausted=500)
        with self.phase(20 * MINUTE, ALL_ROLES):
            self.send(FAILING, "dropped", QUOTA_LIMIT // 4)
            self.settle("failing")
            wait_for("an e-mail", lambda: self.site.mailbox.refused)
        with self.phase(15 * MINUTE, NO_NOTIFIER):
            self.send(EXHAUSTED, "failed", 5)
            wait_for("the quota", lambda: self.api("GET", self.path("exhausted"))["disabled"])
            if not self.is_first:
                self.responses["gone"] = 410
                self.send(NEWER, "gone", 1)
                wait_for("the status 410", lambda: self.api("GET", self.path("gone"))["disabled"])
                self.settle("conditional")

    def crash(self):
        """Leaves retries that are not due yet, and a process that was killed during an attempt."""
        self.responses.update(retrying=500, widened=500, leased="hang")
        delays = f"10ms,{RETRY_SECONDS}s,10ms"
        with self.phase(2 * MINUTE, NO_NOTIFIER, stop=signal.SIGKILL, retry_delays=delays, timeout="30s"):
            self.send(OUTAGES, "retried", 3)
            self.send(OUTAGES, "first-generation", 3, "contact.created")
            for name in ("retrying", "widened"):
                attempts = f"{self.path(name)}/attempts?outcome=failed"
                wait_for("two failures", lambda attempts=attempts: len(self.api("GET", attempts)["data"]) == 2)
            self.api("PATCH", self.path("widened"), {"lanes": 3})
            self.endpoints["widened"]["has_lanes"] = True
            self.send(OUTAGES, "second-generation", 5, "contact.created")
            self.publish(event(OUTAGES, "large-and-leased", "message.received", text="example " * 1000))
            self.send(OUTAGES, "behind-the-lease", 2, "message.received")
            wait_for("the attempt", lambda: self.site.receiver.requests["leased"])

    def without_deliverers(self):
        """Leaves events that were never attempted, and creates credentials."""
        with self.phase(MINUTE, "api,router", backlog_max_events="3"):
            self.send(SHOP, "overflow", 5, "contact.updated")
            wait_for("the backlog limit", lambda: self.api("GET", self.path("overflowed"))["backlog"]["events"] == 3)
        with self.phase(MINUTE // 2, "api,router", **({} if self.is_first else {"verify_urls": "true"})):
            self.send(SHOP, "ready", 2)
            self.send(PAUSED, "paused", 2)
            self.api("PUT", f"/v1/workspaces/{PAUSED}", self.workspaces[PAUSED] | {"plan": "free"})
            self.send(PAUSED, "unmatched", 1)
            self.api("POST", f"{self.path('dropping')}/dropped/dropped-close-0/resend")
            self.credentials()
            if not self.is_first:
                self.endpoint(NEWER, "unverified")
                self.send(NEWER, "waiting", 3)
                self.api("DELETE", f"/v1/workspaces/{NEWER}/contacts/{CONTACTS[2]}/data")
                self.api("POST", f"{self.path('replaying')}/replay", {"filter": {"state": "dropped"}})

    def credentials(self):
        def token(workspace=SHOP, **fields):
            created = self.api("POST", f"/v1/workspaces/{workspace}/tokens", {"ttl_seconds": HOUR} | fields)
            url = urllib.parse.urlsplit(created["console_url"])
            return {"Authorization": f"Bearer {created['token']}"}, f"{url.path}?{url.query}"

        (bearer, used_code), (read_only, unused_code) = token(), token(read_only=True)
        cookies = self.site.request("GET", used_code, headers={})[1].get_all("Set-Cookie")
        session = {"Cookie": "; ".join(cookie.split(";")[0] for cookie in cookies)}
        requests = self.facts["credentials"] = {
            "token": ["GET", self.path("healthy"), None, bearer],
            "token of another workspace": ["GET", self.path("retrying"), None, bearer],
            "read-only token, reading": ["GET", self.path("healthy"), None, read_only],
            "read-only token, writing": ["POST", f"{self.path('healthy')}/disable", None, read_only],
            "unused code": ["GET", unused_code, None, {}],
            "used code": ["GET", used_code, None, {}],
            "session": ["GET", f"/console/workspaces/{SHOP}", None, session],
            "no session": ["GET", f"/console/workspaces/{SHOP}", None, {}],
        }
        if not self.is_first:
            revoked, _ = token(NEWER)
            self.api("POST", f"/v1/workspaces/{NEWER}/tokens/revoke-all")
            scoped, _ = token(NEWER, name="Example", scopes=["endpoints:read"])
            requests["revoked token"] = ["GET", self.path("gone"), None, revoked]
            requests["token after a revocation"] = ["GET", self.path("gone"), None, scoped]
        if self.site.store.format() >= 5:
            staff = self.api("POST", "/v1/staff-tokens", {"name": "Support"})["token"]
            requests["staff token"] = ["GET", self.path("healthy"), None, {"Authorization": f"Bearer {staff}"}]
        body = {"url": f"{RECEIVER_URL}/idempotent", "events": ["conversation.closed"]}
        self.facts["creation"] = ["POST", f"/v1/workspaces/{SHOP}/endpoints", body]
        self.api(*self.facts["creation"], **{"Idempotency-Key": "example-key"})

    def interruptions(self):
        """Leaves an endpoint whose data is not purged yet, and lanes that are still held although the plan is back."""
        self.deleted["purged"] = self.endpoints.pop("purged")
        self.interrupt("purging", "DELETE", self.deleted["purged"]["path"])
        resumption = "PUT", f"/v1/workspaces/{RESUMED}", self.workspaces[RESUMED]
        if int(self.site.settings["RECADERO_PARTITIONS"]) <= SWEPT_AT_ONCE:
            self.interrupt("releasing", *resumption)
        else:
            with self.phase(10, "api"):
                self.api(*resumption)

    def interrupt(self, key, *request):
        """Kills the process as soon as a request has written a key of a partition."""

        def send():
            with contextlib.suppress(OSError):
                self.site.request(*request)

        store = self.site.store
        assert not store.redis("KEYS", f"*:{key}")
        with (
            Proxy(store, lambda _: store.redis("KEYS", f"*:{key}")) as proxy,
            self.phase(10, "api", stop=signal.SIGKILL, redis_url=proxy.url),
        ):
            threading.Thread(target=send).start()
            wait_for(key, proxy.stopped.is_set)

    def paths(self):
        """Returns all that can be read. Audit logs come first, because reading a payload adds to them."""
        workspaces = [*self.workspaces, NEVER_SET]
        paths = ["/v1/workspaces"]
        if not self.is_first:
            paths += [f"/v1/audit?workspace={workspace}&limit=500" for workspace in workspaces]
            paths += ["/v1/endpoints", f"/v1/workspaces/{EXHAUSTED}/notices", f"{self.path('replaying')}/replay"]
            paths += [
                f"{self.path('conditional')}/public-key",
                f"{self.path('narrowed')}/attempts?contact_id={CONTACTS[1]}",
            ]
        paths += [
            f"/v1/workspaces/{workspace}{part}" for workspace in workspaces for part in ("", "/quota", "/endpoints")
        ]
        if self.site.store.format() >= 6:
            paths += [f"/v1/workspaces/{workspace}/events?limit=500" for workspace in workspaces]
        paths += [endpoint["path"] for endpoint in self.deleted.values()]
        for endpoint in self.endpoints.values():
            parts = ["", "/stats", "/attempts", "/dropped"] + ([] if self.is_first else ["/sequence"])
            paths += [endpoint["path"] + part for part in parts]
        paths += [
            f"{self.path('dropping')}/attempts?{query}" for query in ("outcome=delivered", "event_id=dropped-500-0")
        ]
        for endpoint in self.endpoints.values():
            paths += [
                event_path(endpoint, body["event_id"])
                for _, workspace, body in self.published
                if workspace == endpoint["workspace"] and {body["event_type"], "*"} & set(endpoint["events"])
            ]
        return paths

    def phase(self, seconds_before_the_end, roles, **settings):
        self.site.store.clock.set(self.end - seconds_before_the_end)
        return self.site.serving(roles, **settings)

    def workspace(self, workspace, **fields):
        self.api("PUT", f"/v1/workspaces/{workspace}", fields)
        self.workspaces[workspace] = fields

    def endpoint(self, workspace, name, events=("message.sent",), **fields):
        path = f"/v1/workspaces/{workspace}/endpoints"
        created = self.api("POST", path, {"url": f"{RECEIVER_URL}/{name}", "events": events} | fields)
        self.endpoints[name] = {
            "workspace": workspace,
            "path": f"{path}/{created['id']}",
            "events": events,
            "secrets": [created["secret"]],
            "has_lanes": "lanes" in fields,
        }

    def path(self, name):
        return self.endpoints[name]["path"]

    def rotate(self, name):
        self.endpoints[name]["secrets"].append(self.api("POST", f"{self.path(name)}/rotate-secret")["secret"])

    def certificate(self):
        command = "openssl req -x509 -newkey ed25519 -nodes -keyout /dev/stdout -subj /CN=client.example.com -days 365"
        pem = subprocess.check_output(command.split(), env=os.environ | self.site.store.clock.environment, text=True)
        key, mark, certificate = pem.partition("-----BEGIN CERTIFICATE-----")
        return {"certificate": mark + certificate, "private_key": key}

    def send(self, workspace, name, count, event_type="message.sent"):
        self.publish(*(event(workspace, f"{name}-{n}", event_type, CONTACTS[n % len(CONTACTS)]) for n in range(count)))

    def publish(self, *events):
        self.site.publish(events)
        self.published += [(self.site.store.clock.now(), workspace, body) for workspace, body, _ in events]

    def send_notices(self):
        # Notices about many events are due at the end of their minute.
        self.site.store.clock.advance(MINUTE)
        wait_for("the notices", lambda: self.site.pending_notices() == 0)

    def settle(self, *names):
        """Waits until no event waits for these endpoints, or for any."""
        self.site.wait_until_empty(map(self.path, names or self.endpoints))


def main():
    parser = argparse.ArgumentParser(prog="tests/releases/make-dump BINARY_OR_REVISION")
    parser.add_argument("binary", help=argparse.SUPPRESS)
    parser.add_argument("directory", type=Path, help="where to write keys.jsonl, facts.json and observed.jsonl")
    parser.add_argument("--partitions", default="4", help="the number of partitions [default: %(default)s]")
    parser.add_argument("--quota-scope", default="workspace", help="workspace or endpoint [default: %(default)s]")
    parser.add_argument("--encrypted", action="store_true", help="encrypt secrets and payloads")
    parser.add_argument("--archive", action="store_true", help="keep an archive, and save its files")
    parser.add_argument("--date", default=DATE, help="the time of the dump [default: %(default)s]")
    arguments = parser.parse_args()
    end = int(datetime.datetime.fromisoformat(arguments.date).timestamp())
    settings = {"RECADERO_PARTITIONS": arguments.partitions, "RECADERO_QUOTA_SCOPE": arguments.quota_scope}
    settings |= ENCRYPTION if arguments.encrypted else {}

    files = arguments.directory.resolve() / "files"
    shutil.rmtree(files, ignore_errors=True)
    archive = {"RECADERO_ARCHIVE_URL": files.as_uri(), "RECADERO_ARCHIVE_INTERVAL": "1s"} if arguments.archive else {}

    with Broker() as broker, Store(Clock(end)) as store:
        with Installation(arguments.binary, store, broker, settings | archive) as site:
            facts = Story(site, end).tell() | {"at": end, "settings": settings}
        store.clock.set(end)
        keys = store.dump()
        # The release works with the loaded dump, as the test does.
        store.load(keys)
        with copy_of_archive(files) as copy, Installation(arguments.binary, store, broker, settings | copy) as site:
            observed = observe(site, facts)

    arguments.directory.mkdir(parents=True, exist_ok=True)
    write_lines(arguments.directory / "keys.jsonl", keys)
    # `observed.jsonl` has the paths as well.
    del facts["paths"]
    (arguments.directory / "facts.json").write_text(json.dumps(facts, indent=1) + "\n")
    write_lines(
        arguments.directory / "observed.jsonl",
        (
            line
            for subject, value in observed.items()
            for line in (
                [[subject, *item] for item in value.items()] if isinstance(value, dict) else [[subject, value]]
            )
        ),
    )


if __name__ == "__main__":
    main()

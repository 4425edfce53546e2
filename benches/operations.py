"""What `benches/interfaces` times, in this order.

`{w}` is the customer's workspace. `{delivering}`, `{disabled}` and `{dropping}` are its endpoints, and
`{delivered_event}`, `{waiting_event}` and `{dropped_event}` their newest events. `{id}` is the last id that the API has
returned.
"""

WORKSPACE = "/v1/workspaces/{w}"
DELIVERING = WORKSPACE + "/endpoints/{delivering}"
DISABLED = WORKSPACE + "/endpoints/{disabled}"
DROPPING = WORKSPACE + "/endpoints/{dropping}"
CONSOLE = "/console/workspaces/{w}"

# Requests that change nothing.
READS = [
    "/v1/event-types",
    "/v1/audit",
    "/v1/rejected",
    "/v1/staff-tokens",
    "/v1/workspaces?limit=500",
    "/v1/workspaces?limit=200&include=endpoints",
    "/v1/workspaces?query=unknown",
    "/v1/endpoints?limit=500",
    "/v1/endpoints?limit=500&sort=backlog",
    "/v1/endpoints?query=unknown.example",
    WORKSPACE,
    WORKSPACE + "/quota",
    WORKSPACE + "/notices",
    WORKSPACE + "/notices/addresses",
    WORKSPACE + "/events",
    WORKSPACE + "/events?contact_id=7",
    WORKSPACE + "/events?contains=unknown",
    WORKSPACE + "/events/{delivered_event}",
    WORKSPACE + "/endpoints?limit=500",
    DELIVERING,
    DELIVERING + "/stats",
    DELIVERING + "/attempts?limit=500",
    DELIVERING + "/attempts?outcome=failed",
    DELIVERING + "/sequence?limit=500",
    DELIVERING + "/events/{delivered_event}",
    DISABLED,
    DISABLED + "/sequence?limit=500",
    DISABLED + "/events/{waiting_event}",
    DROPPING + "/dropped?limit=500",
    DROPPING + "/dropped?contact_id=7",
    "/console/trouble",
    "/console/workspaces",
    "/console/workspaces?query=unknown",
    "/console/search?query=unknown",
    "/console/search?query={delivered_event}",
    "/console/audit",
    CONSOLE,
    CONSOLE + "?query=unknown",
    *(f"{CONSOLE}/{page}" for page in ["events", "events?query=7", "events/{delivered_event}", "audit", "notices"]),
    *(f"{CONSOLE}/{page}" for page in ["event-types", "erase", "endpoints/new"]),
    CONSOLE + "/endpoints/{delivering}",
    *(
        f"{CONSOLE}/endpoints/{{delivering}}/{page}"
        for page in ["attempts", "events/{delivered_event}", "replay", "settings", "edit", "activity", "speed-up"]
    ),
    *(f"{CONSOLE}/endpoints/{{disabled}}{page}" for page in ["", "/queue", "/enable", "/events/{waiting_event}"]),
    *(f"{CONSOLE}/endpoints/{{dropping}}{page}" for page in ["", "/dropped"]),
]

# Commands of `recadero`. `{export}` is a file with the output of `endpoints export`. `archive clean` is left out,
# because it waits a fixed time for the readers of the files that it replaces.
COMMANDS = [
    "workspaces show {w}",
    "workspaces set {w} --name Renamed",
    "workspaces link {w}",
    "tokens create --workspace {w}",
    "endpoints list --workspace {w}",
    "endpoints list",
    "endpoints list --status disabled",
    "endpoints list --sort failing",
    "endpoints list --query unknown.example",
    "endpoints show --workspace {w} {delivering}",
    "endpoints export",
    "endpoints export --with-secrets",
    "endpoints apply --dry-run -f {export}",
    "endpoints allow-recovery --dry-run",
    "endpoints enable --disabled-since 1h --yes",
    "endpoints replay --workspace {w} {delivering} --since 1d --dry-run",
    "events list --workspace {w}",
    "events show --workspace {w} {delivered_event}",
    "events resend --workspace {w} {delivered_event}",
    "rejected list",
    "publish --workspace {w} --type conversation.opened --count 1000",
    "archive export --workspace {w} --since 1d",
    "topology --check",
    "migrate --dry-run",
    "adopt --dry-run",
    "doctor --offline",
]

# Requests that change something, with their bodies. The console's forms call the same code.
CHANGES: list[tuple[str, str, object]] = [
    ("PATCH", WORKSPACE, {"rate": {"events": 100_000}}),
    ("PUT", WORKSPACE, {"plan": "advanced", "rate": None}),
    ("POST", WORKSPACE + "/check", {"endpoints": [{"id": "{delivering}", "body": {"lanes": 2}}]}),
    ("POST", WORKSPACE + "/tokens", {}),
    ("POST", WORKSPACE + "/events", {"event_type": "comment.created", "note": "For nearly all endpoints"}),
    ("PUT", WORKSPACE + "/notices/webhook", {"url": "{url}"}),
    ("POST", WORKSPACE + "/notices/webhook/test", None),
    ("DELETE", WORKSPACE + "/notices/webhook", None),
    ("PATCH", DELIVERING, {"description": "Changed"}),
    ("POST", DELIVERING + "/test", {"event_type": "contact.updated"}),
    ("POST", DELIVERING + "/match", {"event_type": "contact.updated", "pattern": {"contact": {"id": [7]}}}),
    ("POST", DELIVERING + "/verify", {"headers": {}, "body": "{}"}),
    ("POST", DELIVERING + "/reveal-secret", None),
    ("POST", DELIVERING + "/rotate-secret", {}),
    ("POST", DELIVERING + "/rotate-secret/finish", None),
    ("POST", DELIVERING + "/events/{delivered_event}/resend", None),
    ("POST", DELIVERING + "/disable", None),
    ("POST", DELIVERING + "/enable", {}),
    ("POST", DELIVERING + "/replay", {"archive": True, "filter": {"since": "{began}"}}),
    ("GET", DELIVERING + "/replay", None),
    ("POST", DELIVERING + "/replay/cancel", None),
    ("POST", DROPPING + "/dropped/{dropped_event}/resend", None),
    ("POST", DROPPING + "/recover", {"since": "{began}"}),
    ("DELETE", WORKSPACE + "/contacts/7/data", None),
    ("PATCH", DISABLED, {"lanes": 2}),
    ("POST", DISABLED + "/enable", {"backlog": "discard"}),
    ("DELETE", DELIVERING, None),
    ("POST", WORKSPACE + "/endpoints", {"url": "{url}", "events": ["*"]}),
    ("POST", "/v1/staff-tokens", {"name": "Support"}),
    ("DELETE", "/v1/staff-tokens/{id}", None),
    ("POST", "/v1/rejected/replay", {}),
    ("POST", WORKSPACE + "/tokens/revoke-all", None),
    ("DELETE", WORKSPACE, None),
]

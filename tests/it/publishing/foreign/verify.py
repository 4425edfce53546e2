"""Reads {vendor, requests} on stdin, each request as {secret, url, headers, body}, and prints a list that says for each
whether the vendor's library accepts it."""

import hashlib
import hmac
import json
import sys


def workos(secret, url, headers, body):
    from workos.webhooks._verification import verify_header

    verify_header(event_body=body.encode(), event_signature=headers["workos-signature"], secret=secret)
    return True


def hubspot(secret, url, headers, body):
    from hubspot.utils.signature import Signature

    signature, time = headers["x-hubspot-signature-v3"], headers["x-hubspot-request-timestamp"]
    return Signature.is_valid(signature, secret, body, url, signature_version="v3", timestamp=time)


def hook0(secret, url, headers, body):
    from hook0.signature import verify_webhook_signature

    return verify_webhook_signature(headers["x-hook0-signature"], body.encode(), headers, secret, 300)


def outpost(secret, url, headers, body):
    """Its SDK has no function for this."""
    expected = hmac.new(secret.encode(), body.encode(), hashlib.sha256).hexdigest()
    return expected in headers["x-outpost-signature"].removeprefix("v0=").split(",")


def svix(secret, url, headers, body):
    from svix import Webhook

    Webhook(secret).verify(body, {name: value for name, value in headers.items() if name.startswith("svix-")})
    return True


def accepts(vendor, request):
    try:
        return globals()[vendor](**request)
    except Exception as error:
        print(f"{vendor}: {error!r}", file=sys.stderr)
        return False


given = json.load(sys.stdin)
print(json.dumps([accepts(given["vendor"], request) for request in given["requests"]]))

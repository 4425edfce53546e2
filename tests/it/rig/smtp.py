"""An SMTP server (aiosmtpd) that stores the messages it accepts, and can be made to fail.

    smtp.py DIRECTORY PORT [--tls starttls|offered|wrapped] [--auth USER PASSWORD]

An accepted message is stored as DIRECTORY/mail-<number>.json, with the fields from, to, options, tls, user and message.
TLS uses DIRECTORY/cert.pem and DIRECTORY/key.pem.

DIRECTORY/faults lists the steps that fail. It is read at each step. A line consists of a step, a space, and one of:

    550 no      any SMTP reply
    hang        no reply
    slow        success, after 16 seconds
    drop        the connection is closed

The steps are:

    MAIL, RCPT, RCPT:<address>
    DATA        after the message has arrived, before it is accepted
    TAKEN       after the message has been accepted
"""

import argparse
import asyncio
import json
import os
import ssl

from aiosmtpd.smtp import SMTP, AuthResult

arguments = argparse.ArgumentParser()
arguments.add_argument("directory")
arguments.add_argument("port", type=int)
arguments.add_argument("--tls", choices=["starttls", "offered", "wrapped"])
arguments.add_argument("--auth", nargs=2)
arguments = arguments.parse_args()


def path(name):
    return os.path.join(arguments.directory, name)


async def fail(server, *steps):
    """Applies the fault of a step. Returns its reply, or None if the step succeeds."""
    with open(path("faults")) as file:
        faults = dict(line.rstrip("\n").split(" ", 1) for line in file)
    fault = next((faults[step] for step in steps if step in faults), None)
    if fault == "hang":
        await asyncio.sleep(3600)
    if fault == "slow":
        return await asyncio.sleep(16)
    if fault == "drop":
        server.transport.abort()
        return "421 connection dropped"
    return fault


class Handler:
    number = 0

    async def handle_MAIL(self, server, session, envelope, address, options):
        envelope.mail_from = address
        envelope.mail_options.extend(options)
        return await fail(server, "MAIL") or "250 OK"

    async def handle_RCPT(self, server, session, envelope, address, options):
        # As Postfix does with reject_non_fqdn_helo_hostname.
        if "." not in session.host_name:
            return "504 5.5.2 the name in EHLO is not a full one"
        refusal = await fail(server, f"RCPT:{address}", "RCPT")
        if refusal is None:
            envelope.rcpt_tos.append(address)
        return refusal or "250 OK"

    async def handle_DATA(self, server, session, envelope):
        refusal = await fail(server, "DATA")
        if refusal is not None:
            return refusal
        mail = {
            "from": envelope.mail_from,
            "to": envelope.rcpt_tos,
            "options": envelope.mail_options,
            "tls": session.ssl is not None or arguments.tls == "wrapped",
            "user": session.auth_data,
            "message": envelope.content.decode(),
        }
        with open(path("draft"), "w") as file:
            json.dump(mail, file)
        os.rename(path("draft"), path(f"mail-{Handler.number:04}.json"))
        Handler.number += 1
        return await fail(server, "TAKEN") or "250 accepted"


def authenticate(server, session, envelope, mechanism, data):
    credentials = [data.login.decode(), data.password.decode()]
    return AuthResult(success=credentials == arguments.auth, handled=False, auth_data=credentials[0])


def protocol():
    tls = context if arguments.tls in ("starttls", "offered") else None
    auth = {"auth_required": True, "authenticator": authenticate} if arguments.auth else {}
    # aiosmtpd recognises TLS only if it was started by STARTTLS.
    auth["auth_require_tls"] = arguments.tls == "starttls"
    return SMTP(
        Handler(),
        hostname="mail.test",
        enable_SMTPUTF8=True,
        tls_context=tls,
        require_starttls=arguments.tls == "starttls",
        loop=asyncio.get_running_loop(),
        **auth,
    )


async def main():
    wrapped = context if arguments.tls == "wrapped" else None
    server = await asyncio.get_running_loop().create_server(protocol, "127.0.0.1", arguments.port, ssl=wrapped)
    print("ready", flush=True)
    await server.serve_forever()


context = None
if arguments.tls:
    context = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH)
    context.load_cert_chain(path("cert.pem"), path("key.pem"))
if not os.path.exists(path("faults")):
    open(path("faults"), "w").close()
Handler.number = sum(name.startswith("mail-") for name in os.listdir(arguments.directory))
asyncio.run(main())

"""Publishes an event with each of three libraries, changing none of their defaults.

publishers.py URL
"""

import asyncio
import json
import sys

import aio_pika
import kombu
import pika

URL, EXCHANGE, KEY = sys.argv[1], "recadero.events", "message.sent"


def with_pika():
    with pika.BlockingConnection(pika.URLParameters(URL)) as connection:
        channel = connection.channel()
        channel.confirm_delivery()
        properties = pika.BasicProperties(headers={"workspace_id": b"acme"})
        channel.basic_publish(EXCHANGE, KEY, json.dumps({"event_id": "pika"}), properties)


async def with_aio_pika():
    async with await aio_pika.connect(URL) as connection:
        exchange = await (await connection.channel()).get_exchange(EXCHANGE)
        body = json.dumps({"event_id": "aio-pika"}).encode()
        await exchange.publish(aio_pika.Message(body, headers={"workspace_id": "acme"}), KEY)


def with_kombu():
    with kombu.Connection(URL) as connection:
        headers = {"workspace_id": "acme"}
        connection.Producer().publish({"event_id": "kombu"}, exchange=EXCHANGE, routing_key=KEY, headers=headers)


with_pika()
asyncio.run(with_aio_pika())
with_kombu()

"""Publishes events with Qpid Proton, a client of AMQP 1.0. The argument is the URL of RabbitMQ 4."""

import json
import sys

from proton import Message
from proton.utils import BlockingConnection

connection = BlockingConnection(sys.argv[1], timeout=60)
sender = connection.create_sender("/exchanges/recadero.events/message.sent")
for body, is_data_section in [
    ({"event_id": "map"}, False),
    (json.dumps({"event_id": "string"}), False),
    (json.dumps({"event_id": "long", "text": "ñ" * 300}, ensure_ascii=False), False),
    (json.dumps({"event_id": "binary"}).encode(), False),
    (json.dumps({"event_id": "data"}).encode(), True),
]:
    sender.send(Message(body=body, inferred=is_data_section, durable=True, properties={"workspace_id": "acme"}))
connection.close()

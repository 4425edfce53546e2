"""Publishes 30 messages to a URL over AMQP 1.0. RabbitMQ cannot deliver 3, 6 and 21, and 25 is invalid."""

import json
import sys
import uuid

from proton import Message, char, symbol
from proton.utils import BlockingConnection

connection = BlockingConnection(sys.argv[1], timeout=60)
sender = connection.create_sender("/exchanges/recadero.events/message.sent")
for number in range(30):
    body = "invalid" if number == 25 else json.dumps({"event_id": str(number)})
    properties = {"workspace_id": "acme", "other": {3: uuid.uuid4(), 6: char("a")}.get(number, "text")}
    annotations = {symbol("x-other"): uuid.uuid4()} if number == 21 else None
    sender.send(Message(body=body, id=uuid.uuid4(), durable=True, properties=properties, annotations=annotations))
connection.close()

"""Publishes with the SDK of CloudEvents and with Celery, to the exchanges of docs/guides/sources.md."""

import sys

import pika
from celery import Celery
from cloudevents.core.bindings import rabbitmq
from cloudevents.core.v1.event import CloudEvent
from kombu import Exchange

channel = pika.BlockingConnection(pika.URLParameters(sys.argv[1])).channel()
channel.confirm_delivery()
for source, encode, data in [
    ("/eu", rabbitmq.to_structured_event, {"total": 1}),
    ("/us", rabbitmq.to_binary_event, {"id": "other", "type": "other", "data": 2}),
    ("/bytes", rabbitmq.to_structured_event, b'{"total": 3}'),
]:
    attributes = {"id": "1", "source": source, "type": "com.shop.order.paid", "tenant": "7", "partitionkey": "marta"}
    content_type = "application/octet-stream" if isinstance(data, bytes) else "application/json"
    message = encode(CloudEvent(attributes | {"datacontenttype": content_type}, data))
    properties = pika.BasicProperties(headers=message.headers, content_type=message.content_type)
    channel.basic_publish("cloud.events", "orders", message.body, properties)

celery = Celery(broker=sys.argv[1])
celery.conf.broker_transport_options = {"confirm_publish": True}
for compression in ["gzip", "zlib"]:
    celery.send_task(
        "shop.tasks.order_paid",
        kwargs={"tenant": 7, "by": compression},
        task_id=f"task-{compression}",
        compression=compression,
        exchange=Exchange("celery.events", "topic"),
        routing_key="orders",
    )

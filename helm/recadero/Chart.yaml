apiVersion: v2
name: recadero
description: Delivers a platform's events as webhooks, in order, per endpoint, from RabbitMQ through Redis to HTTP.
type: application
version: 0.7.0
appVersion: 0.7.0
kubeVersion: ">=1.25.0-0"
keywords: [webhooks, rabbitmq, redis, events, delivery]
home: https://docs.rs/recadero
maintainers:
  - name: The Recadero developers
annotations:
  artifacthub.io/category: integration-delivery
  artifacthub.io/license: Apache-2.0

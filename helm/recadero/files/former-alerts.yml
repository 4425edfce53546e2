# Alerts of the first release, each with the alert that reports the same problem. `prometheusRule.without` and `.overrides`
# accept these names.
RecaderoIntakeStalled: RecaderoQueueStalled
RecaderoNoActiveConsumer: RecaderoNoRouter
# No alert needs the metrics of RabbitMQ.
RecaderoQueueMetricsMissing: ""

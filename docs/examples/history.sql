-- Queries for DuckDB on the output of `recadero archive export >history.ndjson`.
-- Run them in the folder of that file: duckdb <history.sql
CREATE VIEW history AS
SELECT * FROM read_ndjson('history.ndjson', columns = {
  kind: 'VARCHAR', workspace: 'VARCHAR', endpoint: 'VARCHAR', event_id: 'VARCHAR', event_type: 'VARCHAR',
  received_at: 'TIMESTAMP', payload: 'JSON', "at": 'TIMESTAMP', outcome: 'VARCHAR', status: 'INTEGER', reason: 'VARCHAR',
  resend: 'BOOLEAN', test: 'BOOLEAN'
});

-- Failures by customer and day.
SELECT workspace, "at"::DATE AS day, count(*) FILTER (outcome = 'failed') AS failed, count(*) AS attempts
FROM history WHERE kind = 'attempt'
GROUP BY ALL HAVING failed > 0 ORDER BY failed DESC;

-- Deliveries by customer and day, in UTC. An export with --no-payloads is enough.
-- An event counts once for each endpoint that accepted it, even in a batch. Failed attempts and test events do not count.
-- Each delivered resend counts too: `resends` says how many of the deliveries they are.
SELECT workspace, "at"::DATE AS day, count(*) AS deliveries, count(*) FILTER (resend) AS resends
FROM history WHERE kind = 'attempt' AND outcome = 'delivered' AND NOT test
GROUP BY ALL ORDER BY workspace, day;

-- Events that were dropped and never delivered.
SELECT workspace, endpoint, event_id, reason
FROM history AS dropped
ANTI JOIN (SELECT * FROM history WHERE outcome = 'delivered') AS delivered USING (workspace, endpoint, event_id)
WHERE kind = 'drop' ORDER BY "at";

-- The events of one contact.
SELECT received_at, event_id, event_type
FROM history WHERE kind = 'event' AND (payload ->> '$.contact.id') = '2'
ORDER BY received_at, event_id;

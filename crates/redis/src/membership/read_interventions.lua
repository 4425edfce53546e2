-- Reads the record of interventions, and the time.
--
--@flags no-writes
--@include scripts/time
return interventions_reply{now_ms = now_text, record = redis.call('HGET', args.meta, 'interventions')}

-- Reads a text that expires.
--
--@flags no-writes
--@include ephemeral/ephemeral
return unexpired_text(redis.call('GET', args.key))

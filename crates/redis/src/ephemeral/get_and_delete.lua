-- Deletes a text that expires and returns it, or nil.
--
--@flags allow-oom
--@include ephemeral/ephemeral
return unexpired_text(redis.call('GETDEL', args.key))

-- Deletes a text that expires and returns it, or nil.
--
-- KEYS[1]  the text
--
--@flags allow-oom
--@include ephemeral
return unexpired_text(redis.call('GETDEL', KEYS[1]))

-- Reads a text that expires.
--
-- KEYS[1]  the text
-- Returns the text, or nil.
--
--@flags no-writes
--@include ephemeral
return unexpired_text(redis.call('GET', KEYS[1]))

-- Writes converted data. A full Redis refuses it.
--
-- Returns 1, or 0 if a later run of `migrate` has begun.
--
--@include fenced_commands
return run_fenced_commands()

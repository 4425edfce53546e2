-- Removes or renames keys, or changes the hash `meta`. A full Redis accepts it.
--
-- Returns 1, or 0 if a later run of `migrate` has begun.
--
--@flags allow-oom
--@include fenced_commands
return run_fenced_commands()

-- Removes or renames keys, or changes the hash `meta`. A full Redis accepts it.
--
--@flags allow-oom
--@include migrate/fenced_commands
return run_fenced_commands(args.batch)

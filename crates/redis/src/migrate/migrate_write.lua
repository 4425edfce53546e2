-- Writes converted data. A full Redis refuses it.
--
--@include migrate/fenced_commands
return run_fenced_commands(args.batch)

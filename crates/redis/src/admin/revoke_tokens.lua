-- Revokes the tokens of a workspace.
--
--@flags allow-oom
--@include scripts/time admin/token_generation
return raise_token_generation(args.workspace, args.partition)

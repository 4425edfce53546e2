-- Revokes the tokens of a workspace.
--
-- KEYS[1]  the workspace
-- KEYS[2]  its partition
-- Returns the new generation.
--
--@flags allow-oom
--@include time token_generation
return raise_token_generation(KEYS[1], KEYS[2])

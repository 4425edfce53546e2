-- Lets an endpoint spill, if it may.
--
--@flags allow-oom
--@keys partition key spilled borrowers
--@keys workspace key
--@keys endpoint key
--@include spill/spill
if exists(endpoints[1]) then Spill.begin(endpoints[1]) end
save()

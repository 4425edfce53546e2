-- Ends a script for one endpoint unless that exists, and the call has all of its lanes. `run_on_lanes` calls such scripts.
--@include lanes/generations
if Generations.refusal_of(endpoints[1]) then return Generations.refusal_of(endpoints[1]) end

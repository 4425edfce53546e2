-- Ends a script for one endpoint unless that exists, and the call has all of its lanes. `run_on_lanes` calls such scripts.
--@include lanes/generations
if refusal_of(endpoints[1]) then return refusal_of(endpoints[1]) end

-- The identity of a partition, in these fields of its hash. See `store::identity`.
--
-- identity, age_s, appends   its stamp
-- aged_ms                    when the age last rose
-- replaces                   the identities that adoptions have replaced, the latest first, each followed by a space
-- lost                       the mark, as the record `stamp`
-- appended.<n>               `appends` at the last append of a process with this random number
-- jumped_to, is_jumping      `appends` after writes were last lost; whether some numbers still have to jump
-- set_back_ms                when the data last lost writes or was adopted
--@include scripts/time

-- `Appends::own` from the fields of the process and `jumped_to`.
local function own_appends(appended, jumped_to) return math.max(tonumber(appended or 0), tonumber(jumped_to or 0)) end

-- Whether the age has not risen in this second. The clock may have stepped back.
local function is_age_due(aged_ms) return math.floor((aged_ms or 0) / 1000) ~= math.floor(now / 1000) end

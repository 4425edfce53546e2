-- The states of a lane, the pools of permits, and attempts. `schema/constants.rs` explains the values.
--@constants IDLE READY LEASED WAITING HELD WAITING_WITH_TOKEN LEASED_BEFORE_ERASURE
--@constants HEALTHY SUSPECT RETRIED_EARLY REPEATED ATTEMPT_BYTES TOKEN_BYTES

-- The attempt of a lane whose head has not been leased yet.
local NO_ATTEMPT = string.rep('\0', ATTEMPT_BYTES)

-- Returns the fencing token of an attempt.
local function token_of(attempt) return string.sub(attempt, 1, TOKEN_BYTES) end

-- The store's time, in Unix milliseconds. It is the server's time, unless a test passes another one.
local now = tonumber(context.now)
if not now then
  local time = redis.call('TIME')
  now = time[1] * 1000 + math.floor(time[2] / 1000)
end

-- An integer as text. Lua and Redis convert numbers as floating point, which is slower.
local function decimal(integer) return string.format('%d', integer) end

local now_text = decimal(now)

-- Reads the inputs of a call in their order. `scripts/arguments.rs` writes the tables `context` and `args` with these functions.
local arguments_read, keys_read = 0, 0

local function next_argument()
  arguments_read = arguments_read + 1
  return ARGV[arguments_read]
end

local function next_key()
  keys_read = keys_read + 1
  return KEYS[keys_read]
end

local function next_list(next_element)
  local list = {}
  for i = 1, tonumber(next_argument()) do list[i] = next_element() end
  return list
end

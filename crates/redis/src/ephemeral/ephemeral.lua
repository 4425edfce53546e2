-- Texts that expire, as the record `ephemeral`.
--@include scripts/time
--@records ephemeral

-- Returns the text of a stored value, or false if there is none or it has expired.
local function unexpired_text(stored)
  local ephemeral = read_ephemeral(stored)
  return ephemeral.text and now < ephemeral.expires_ms and ephemeral.text or false
end

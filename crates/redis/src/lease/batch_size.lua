-- What a lane has learned about the size of its batches. The rules are those of `BatchSize` in `attempts::batch`.
--
-- The record `batch_size` is in the field `batch_size.<lane>` of the endpoint's hash, once a batch of the lane has failed.
--@include scripts/time scripts/policy
--@records batch_size verdict
--@constants SPLITS_MAX CEILING_MS

local function batch_size_field(lane_id) return 'batch_size.' .. lane_id end

-- Lowers the limits on events and bytes to the stored record.
local function restrict_batch(stored, events_max, bytes_max)
  local size = read_batch_size(stored)
  if size.events_max > 0 then events_max = math.min(events_max, size.events_max) end
  if size.ceiling_until_ms > now and size.ceiling_until_ms <= now + CEILING_MS then
    bytes_max = math.min(bytes_max, size.ceiling_bytes)
  end
  return events_max, bytes_max
end

-- Decides whether a refused batch points to a limit.
local function learn_ceiling(size, batch)
  if batch.events == 1 or batch.bytes <= size.accepted_bytes then size.accepted_bytes = 0 end
  local is_too_large = batch.events > 1 and batch.verdict == VERDICT_SIZE
  if is_too_large or size.accepted_bytes > 0 then
    size.ceiling_bytes = math.max(size.accepted_bytes, math.floor(batch.bytes / 2))
    size.ceiling_until_ms = now + CEILING_MS
  else
    size.ceiling_until_ms = 0
  end
end

-- Learns from the record `batch`.
local function record_batch(lane, batch)
  local stored = call('HGET', lane.endpoint.key, batch_size_field(lane.id))
  local is_refused = batch.verdict ~= VERDICT_ACCEPTED and batch.verdict ~= VERDICT_UNRELATED
  if not stored and not is_refused then return end
  local size, is_split = read_batch_size(stored), batch.is_split == 1
  size.splits = is_split and math.min(size.splits + 1, SPLITS_MAX) or 0
  if batch.verdict == VERDICT_ACCEPTED then
    size.events_max = math.max(size.events_max, 2 * (batch.followers + 1))
    size.accepted_bytes = math.max(size.accepted_bytes, batch.bytes)
  elseif is_refused then
    local is_halved = is_split and size.splits < SPLITS_MAX and batch.verdict ~= VERDICT_UNANSWERED
    size.events_max = is_halved and math.floor(batch.events / 2) or 1
    learn_ceiling(size, batch)
  end
  local packed = pack_batch_size(size)
  if packed ~= stored then call('HSET', lane.endpoint.key, batch_size_field(lane.id), packed) end
end

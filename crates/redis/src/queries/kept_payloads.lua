-- Reads the kept payloads with the highest numbers.
--
--@flags no-writes
--@keys partition key bodies
--@keys workspace key
--@keys endpoint key
--@keys lane queue kept
--@include lanes/kept
local next_ages, payloads = {}, {}
for i = 1, #lanes do next_ages[i] = 0 end
while #payloads < args.limit do
  local newest, newest_metadata
  for i = 1, #lanes do
    local metadata = lanes[i].next_kept or kept_metadata(lanes[i], next_ages[i])
    while metadata and metadata ~= '' and is_erased(read_metadata(metadata)) do
      next_ages[i] = next_ages[i] + 1
      metadata = kept_metadata(lanes[i], next_ages[i])
    end
    metadata = metadata or ''
    lanes[i].next_kept = metadata
    if metadata ~= '' and (not newest or seq_of(metadata) > seq_of(newest_metadata)) then
      newest, newest_metadata = i, metadata
    end
  end
  if not newest then break end
  local _, body = kept_metadata(lanes[newest], next_ages[newest], true)
  local shared_body = shared_body_of(endpoints[1].workspace.partition, newest_metadata)
  payloads[#payloads + 1] = event_reply{metadata = newest_metadata, body = body, shared_body = shared_body}
  next_ages[newest], lanes[newest].next_kept = next_ages[newest] + 1, nil
end
return payloads

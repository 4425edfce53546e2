-- Counts the events that limits delete before they are delivered, and tells their owner. The rules are those of
-- `reporting::loss`.
--@include dropped/dropped_list dropped/drop_warnings
--@records loss
--@constants LOSS_PAUSE_MS FULL_WARNING_DELAY_MS

-- Warns once per outage. An eviction has its own warning, and that of a drop in the same step has the count too.
function DropWarnings.warn_of_loss(endpoint, loss)
  if loss.is_told == 1 or endpoint.is_evicted then return end
  loss.is_told = 1
  local list = DroppedList.of(endpoint)
  if list.warned_ms == now or list.full_warned_ms <= now and now < list.full_warned_ms + FULL_WARNING_DELAY_MS then return end
  DropWarnings.record(endpoint, 'lost', 'dropped', '')
end

-- Counts an event that is no longer stored, although the owner has not asked for that. Of an expiry, the owner was warned
-- beforehand. With a `count`, the event stands for so many. The caller ends with `save_gone`.
local function count_gone(endpoint, event, has_expired, count)
  count = count or 1
  local list = DroppedList.of(endpoint)
  list.gone, list.gone_seq = list.gone + count, math.max(list.gone_seq, event.seq)

  endpoint.loss = endpoint.loss or read_loss(call('HGET', endpoint.key, 'loss'))
  local loss = endpoint.loss
  local epoch = endpoint.enable_epoch + endpoint.is_enabled
  local since_ms = event.resent == 1 and 0 or event.at_ms
  local goes_on = event.seq <= loss.last_seq or loss.epoch == epoch and now < loss.last_ms + LOSS_PAUSE_MS
  if loss.events == 0 or not goes_on then
    loss.events, loss.copies, loss.since_ms, loss.epoch, loss.is_told = 0, 0, since_ms, epoch, 0
    loss.unarchived = 0
  end
  loss.events, loss.since_ms, loss.last_ms = loss.events + count, math.min(loss.since_ms, since_ms), now
  loss.last_seq = endpoint.last_seq
  local archived_ms = Spill.rules(endpoint).archived_ms
  if event.is_spilled or archived_ms and event.at_ms + archived_ms <= now then loss.unarchived = loss.unarchived + count end
  if event.resent == 1 then loss.copies = loss.copies + 1 end
  if endpoint.is_enabled == 0 then loss.epoch = epoch end
  if not has_expired then DropWarnings.warn_of_loss(endpoint, loss) end
end

-- Writes the record of the dropped list, and what `count_gone` has counted.
local function save_gone(endpoint)
  local list = pack_dropped_list(DroppedList.of(endpoint))
  if endpoint.loss then
    call('HSET', endpoint.key, 'dropped', list, 'loss', pack_loss(endpoint.loss))
  else
    call('HSET', endpoint.key, 'dropped', list)
  end
end

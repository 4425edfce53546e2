//! Measures the time that the server spends on a script.
//!
//! It is CPU time, because the clock also runs while a loaded machine gives its cores to other processes. Readings are commands
//! before and behind the script, because the clock stands still within a script from Redis 7.2 on.

use recadero_core::store::Result;
use redis::Value;

use crate::connection::reply::{array_of, number};

/// Returns a [`ServerTime`]. Unlike the commands that it calls, a script can have a key, which selects the node.
pub(super) const READ_TIME: &str = "#!lua flags=no-writes
local time, cpu = redis.call('TIME'), 0
for seconds in string.gmatch(tostring(redis.pcall('INFO', 'cpu')), 'used_cpu_%a+_main_thread:([%d.]+)') do cpu = cpu + seconds end
return {time[1] * 1000000 + time[2], cpu * 1000000}";

/// A longer time on the clock between two readings may come from a pause of the server or a step of its clock.
const ELAPSED_US_MAX: u64 = 50_000;

/// One of this many parts of the elapsed time always counts, so that scans cannot occupy a server that gets little CPU.
const ELAPSED_PARTS: u64 = 5;

#[derive(Clone, Copy)]
pub(super) struct ServerTime {
    clock_us: u64,
    /// 0 if the server does not tell it.
    cpu_us: u64,
}

impl ServerTime {
    pub fn read(reply: Value) -> Result<Self> {
        let [clock_us, cpu_us] = array_of(reply)?;
        Ok(Self { clock_us: number(clock_us)?, cpu_us: number(cpu_us)? })
    }

    pub fn used_us_since(self, before: Self) -> u64 {
        let elapsed_us = self.clock_us.saturating_sub(before.clock_us).min(ELAPSED_US_MAX);
        if before.cpu_us == 0 {
            return elapsed_us;
        }
        self.cpu_us.saturating_sub(before.cpu_us).max(elapsed_us / ELAPSED_PARTS)
    }
}

#[cfg(test)]
mod tests {
    use super::ServerTime;

    fn used_us(elapsed_us: u64, [before, after]: [u64; 2]) -> u64 {
        ServerTime { clock_us: elapsed_us, cpu_us: after }.used_us_since(ServerTime { clock_us: 0, cpu_us: before })
    }

    #[test]
    fn waiting_for_a_core_counts_only_if_the_server_gets_very_little() {
        assert_eq!(used_us(12_000, [1_000, 4_000]), 3_000);
        assert_eq!(used_us(30_000, [1_000, 4_000]), 6_000);
    }

    #[test]
    fn a_long_script_counts_in_full() {
        assert_eq!(used_us(400_000, [1_000, 301_000]), 300_000);
    }

    #[test]
    fn without_cpu_time_the_clock_counts() {
        assert_eq!(used_us(12_000, [0, 0]), 12_000);
    }
}

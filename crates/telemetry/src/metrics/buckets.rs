//! The bounds of the histograms' buckets.

/// Buckets for attempts, in seconds: from fast endpoints to just above the default timeout of 5 s.
pub const ATTEMPT_BUCKETS: [f64; 14] =
    [0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1.0, 2.5, 4.0, 5.0, 6.0];

/// Buckets for the delivery latency, in seconds: from milliseconds to the three days that events can wait by default.
pub const LATENCY_BUCKETS: [f64; 16] =
    [0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1.0, 2.5, 5.0, 30.0, 180.0, 1800.0, 21_600.0, 259_200.0];

/// Buckets for the delay of a first attempt, in seconds. The shipped objective uses that at 2.
pub const DELAY_BUCKETS: [f64; 12] = [0.005, 0.025, 0.1, 0.25, 0.5, 1.0, 2.0, 5.0, 30.0, 180.0, 1800.0, 21_600.0];

/// Buckets for requests to the API and the console, in seconds: up to the time limit of a request.
pub const REQUEST_BUCKETS: [f64; 9] = [0.005, 0.025, 0.1, 0.25, 0.5, 1.0, 2.5, 5.0, 20.0];

/// Buckets for store operations, in seconds: from a pipelined reply to a server that hangs.
pub const STORE_BUCKETS: [f64; 14] =
    [0.000_05, 0.0001, 0.000_25, 0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.5, 1.0, 5.0];

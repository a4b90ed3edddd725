namespace RaftQueue.PeerOnDotNext.Comparison;

/// <summary>The throughput and latency of confirmed enqueues.</summary>
internal readonly record struct Speed(double JobsPerSecond, double P50Ms, double P99Ms);

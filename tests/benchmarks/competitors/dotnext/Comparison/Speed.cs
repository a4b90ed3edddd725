namespace RaftQueue.PeerOnDotNext.Comparison;

/// <summary>How fast enqueues were confirmed.</summary>
internal readonly record struct Speed(double JobsPerSecond, double P50Ms, double P99Ms);

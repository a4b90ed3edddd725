namespace RaftQueue.Primitives;

/// <summary>A node's monotonic and wall clocks. Thread-safe.</summary>
public interface IClock
{
    /// <summary>
    /// Microseconds since an arbitrary start. This clock never goes back or jumps, and it is the only one used for timeouts and
    /// elections.
    /// </summary>
    long MonotonicMicroseconds { get; }

    /// <summary>
    /// Milliseconds since 1970-01-01T00:00:00Z according to this machine. This clock may jump in either direction.
    /// </summary>
    long WallUnixMs { get; }
}

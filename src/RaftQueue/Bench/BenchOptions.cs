using System.Security.Cryptography.X509Certificates;

namespace RaftQueue.Bench;

/// <summary>The options of <c>raftqueue bench</c>.</summary>
internal sealed record BenchOptions
{
    public BenchMode Mode { get; init; }

    public required IReadOnlyList<Uri> Servers { get; init; }

    public string? Token { get; init; }

    /// <summary>Gets the trust policy for HTTPS, or null to use the system's trust store.</summary>
    public X509ChainPolicy? Trust { get; init; }

    /// <summary>Gets a function that reads a server's resource usage. It returns null if the server does not respond.</summary>
    public required Func<Uri, Task<ServerLoad?>> ReadLoadAsync { get; init; }

    public required string Queue { get; init; }

    /// <summary>
    /// Gets the total number of jobs to enqueue across all connections, or null for as many as <see cref="Time"/> allows.
    /// </summary>
    public long? Jobs { get; init; }

    public TimeSpan? Time { get; init; }

    public int PayloadBytes { get; init; }

    public int Connections { get; init; }

    /// <summary>
    /// Gets the number of jobs per request. With 1, each job is sent as a single-job request instead of as a batch of one.
    /// </summary>
    public int Batch { get; init; }

    /// <summary>
    /// Gets the maximum delay of a job in milliseconds. Each job's <c>delayMs</c> is chosen uniformly at random from 1 to this
    /// value. With 0, jobs are due immediately.
    /// </summary>
    public long DelayOverMs { get; init; }

    /// <summary>Gets the due time of all enqueued jobs. If null, they are due immediately or after their delays.</summary>
    public DateTimeOffset? RunAt { get; init; }

    /// <summary>
    /// Gets the <c>pullAheadMs</c> of lease requests in reschedule mode: how long before its due time a job may be leased.
    /// </summary>
    public long PullAheadMs { get; init; }

    /// <summary>
    /// Gets the target rate in jobs per second across all connections, or null for as fast as possible. With a rate, requests
    /// start on a fixed schedule, and the time by which one starts late counts toward its latency.
    /// </summary>
    public double? Rate { get; init; }

    /// <summary>Gets whether connections are distributed round-robin over all servers instead of only the leader.</summary>
    public bool SpreadOverAll { get; init; }
}

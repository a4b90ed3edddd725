namespace RaftQueue.Client.Leases;

/// <summary>Reports that a job succeeded.</summary>
public sealed record Ack(string Token, JsonText? Result = null)
{
    /// <summary>
    /// Up to 1,000 follow-up jobs, each with its <see cref="NewJob.Queue"/> set. They are enqueued atomically and exactly once,
    /// if and only if this operation takes effect.
    /// </summary>
    public IReadOnlyList<NewJob>? Then { get; init; }

    /// <summary>Lines to add to the job's log.</summary>
    public IReadOnlyList<NewLogLine>? Logs { get; init; }

    /// <summary>
    /// If true, a job whose cancellation was requested ends as cancelled, without its result. Requires cluster version 5.
    /// </summary>
    public bool? UnlessCancelled { get; init; }
}

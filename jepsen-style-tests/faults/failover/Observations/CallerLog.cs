using System.Collections.Concurrent;

namespace RaftQueue.Failover;

/// <summary>What the application's callers and its operator saw. This type is thread-safe.</summary>
internal sealed class CallerLog
{
    /// <summary>The clock of all times that end in <c>Ms</c>, which the workers share.</summary>
    public static long WallClockMs => DateTimeOffset.UtcNow.ToUnixTimeMilliseconds();

    public ConcurrentQueue<Call> Calls { get; } = new();

    /// <summary>The confirmed jobs. Those of a group or a document are in the order of their enqueues.</summary>
    public ConcurrentQueue<ConfirmedJob> Jobs { get; } = new();

    /// <summary>The reads. Those that one caller made of one job are in order.</summary>
    public ConcurrentQueue<JobRead> Reads { get; } = new();

    /// <summary>The operator's edits, by job id.</summary>
    public ConcurrentDictionary<string, Edit> Edits { get; } = new(StringComparer.Ordinal);
}

/// <summary>
/// A call that succeeded, with the number of jobs that it enqueued. Times are those of <see cref="Harness.Clock"/>.
/// </summary>
internal sealed record Call(string Operation, double Sent, double Received, int Jobs);

/// <summary>A job whose enqueue was confirmed, perhaps as a duplicate of an earlier one.</summary>
/// <param name="Replaces">The unique key whose holder the job replaces, or null.</param>
internal sealed record ConfirmedJob(
    string Id,
    string Queue,
    string? Group,
    Script Script,
    long SentAtMs,
    long DueAtMs,
    long ConfirmedAtMs,
    string? Replaces
);

/// <summary>An operator's change of a job's payload, which also makes the job due.</summary>
internal sealed record Edit(int Revision, long SentAtMs);

/// <summary>A read of a job, whose view is null if the job did not exist.</summary>
internal sealed record JobRead(string Id, JobView? View, long ReceivedAtMs);

internal sealed record JobView(string State, Progress? Progress);

internal sealed record Progress(long Fence, int Done);

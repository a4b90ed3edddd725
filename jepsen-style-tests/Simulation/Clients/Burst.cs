using RaftQueue.Jobs;
using RaftQueue.Primitives;

namespace RaftQueue.Simulation;

/// <summary>
/// A burst of jobs in a dedicated queue that all become due, expire and are removed at the same times, which is more work than
/// one log entry may process. Dedicated clients make calls at exactly those times.
/// </summary>
/// <param name="AtMs">The time at which the jobs are enqueued, relative to the start of the run.</param>
/// <param name="Jobs">The number of jobs per batch.</param>
/// <param name="DueMs">The time from the enqueue until the jobs are due.</param>
/// <param name="LifeMs">The time from the due time until the jobs, their leases and their unique keys expire.</param>
/// <param name="KeepMs">The time from expiry until the jobs are removed.</param>
internal sealed record Burst(long AtMs, int Jobs, long DueMs, long LifeMs, long KeepMs)
{
    public const string Queue = "burst";
    public const int Batches = 3;
    public const int Clients = 8;

    private const long WaitLeadMs = 100;
    private const int StepsAtATime = 3;

    /// <summary>
    /// The delay between the calls of consecutive burst clients. It is shorter than a call takes, so that several calls are in
    /// flight at the same time.
    /// </summary>
    private const long StaggerMicroseconds = 250;

    public static Burst Draw(SplitMix64 random) =>
        new(
            AtMs: 3_000 + random.NextBelow(25_000),
            Jobs: 700 + (int)random.NextBelow(60),
            DueMs: 800 + random.NextBelow(800),
            LifeMs: 300 + random.NextBelow(1_000),
            KeepMs: 200 + random.NextBelow(1_000)
        );

    /// <summary>
    /// Returns whether the cluster's capacity limits are large enough for a burst. With small limits, the first batch would fill
    /// the state and all later enqueues would be rejected.
    /// </summary>
    public static bool HasCapacity(ReplicatedSettings settings) => settings is { StateHighWaterPages: 0, MaxQueues: > 1_000 };

    /// <summary>
    /// Returns the earliest time for a client's step, in microseconds after the first batch was sent, or null if the step need
    /// not wait.
    /// </summary>
    public long? NotBefore(StepKind kind, int client)
    {
        long? ms = kind switch
        {
            StepKind.BurstWait => DueMs - WaitLeadMs,
            StepKind.BurstDue => DueMs,
            StepKind.BurstEnd => DueMs + LifeMs,
            StepKind.BurstEvict => DueMs + LifeMs + KeepMs,
            _ => null,
        };
        return (ms * 1_000) + (client % Clients * StaggerMicroseconds);
    }

    /// <summary>Returns the steps of one of the burst's clients, in order.</summary>
    public IEnumerable<StepKind> Steps(int client)
    {
        if (client == 0)
        {
            for (int i = 0; i < Batches; i++)
                yield return StepKind.BurstEnqueue;
        }

        if (client >= Clients - 2)
            yield return StepKind.BurstWait;
        foreach (StepKind kind in (StepKind[])[StepKind.BurstDue, StepKind.BurstEnd, StepKind.BurstEvict])
        {
            for (int i = 0; i < StepsAtATime; i++)
                yield return kind;
        }
    }
}

namespace RaftQueue.Bench;

/// <summary>The workload of a benchmark run.</summary>
internal enum BenchMode
{
    /// <summary>Enqueue only.</summary>
    Enqueue,

    /// <summary>Enqueue, lease and acknowledge until no jobs are left.</summary>
    Cycle,

    /// <summary>Lease jobs that are due now or soon, and reschedule them.</summary>
    Reschedule,
}

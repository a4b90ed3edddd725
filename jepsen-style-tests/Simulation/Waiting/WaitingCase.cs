namespace RaftQueue.Simulation;

/// <summary>A healthy cluster with a backlog of jobs, some of which need named limits, and the workers that run them.</summary>
/// <param name="Seed">Chooses the names, and thereby the shards, of the queues and limits, and each job's duration.</param>
/// <param name="MaxJobMs">Each job takes between a third of this time and all of it.</param>
/// <param name="Kinds">The kinds of jobs, which are enqueued in turn.</param>
/// <param name="HasGroups">Whether each kind is a group whose jobs may run concurrently.</param>
internal sealed record WaitingCase(
    ulong Seed,
    int Shards,
    int MaxJobMs,
    WaitingCase.NamedLimit[] Limits,
    WaitingCase.JobKind[] Kinds,
    WaitingCase.Worker[] Workers,
    bool HasGroups
)
{
    /// <summary>Whether every kind has a backlog throughout the run, and all jobs take about equally long.</summary>
    public bool IsEven => Kinds.All(kind => kind is { ArrivesAtMs: 0, Count: null, DurationMs: null });

    public override string ToString() =>
        $"{Shards} shards, jobs of up to {MaxJobMs} ms{(HasGroups ? " in groups" : "")}\n  "
        + string.Join<object>("\n  ", [.. Limits.Select((limit, i) => $"limit {i}: {limit}"), .. Kinds, .. Workers]);

    /// <summary>Either a concurrency, or a rate of one job per interval.</summary>
    /// <param name="IsPattern">Whether the limit's setting is a pattern, such as <c>customer:*</c>.</param>
    internal sealed record NamedLimit(int? Concurrency, int? IntervalMs, bool IsPattern = false)
    {
        public override string ToString() =>
            (Concurrency is null ? $"1 job per {IntervalMs} ms" : $"concurrency {Concurrency}")
            + (IsPattern ? " by pattern" : "");
    }

    /// <param name="ArrivesAtMs">How long after the workers' start the jobs are enqueued.</param>
    /// <param name="Count">The number of jobs, or null for a backlog that outlasts the run.</param>
    /// <param name="DurationMs">The duration of a job that takes much longer than <see cref="MaxJobMs"/>.</param>
    internal sealed record JobKind(
        int Queue,
        int Priority,
        int[] Limits,
        int ArrivesAtMs = 0,
        int? Count = null,
        int? DurationMs = null
    )
    {
        public bool SharesLimitWith(JobKind other) => Array.Exists(Limits, other.Limits.Contains);

        public override string ToString() =>
            $"{Count} jobs of queue {Queue}, priority {Priority}, limits [{string.Join(", ", Limits)}]".TrimStart()
            + (ArrivesAtMs > 0 ? $", arriving at {ArrivesAtMs} ms" : "")
            + (DurationMs > 0 ? $", taking {DurationMs} ms" : "");
    }

    /// <param name="PauseMs">How long the worker sleeps after an empty response.</param>
    /// <param name="CarriesAcks">Whether acks are sent with the next lease request if possible.</param>
    internal sealed record Worker(int[] Queues, int Slots, int WaitMs, int PauseMs, bool CarriesAcks)
    {
        public override string ToString() =>
            $"worker of queues [{string.Join(", ", Queues)}], {Slots} slots, waits {WaitMs} ms, pauses {PauseMs} ms"
            + (CarriesAcks ? ", carries acks" : "");
    }
}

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
    public override string ToString() =>
        $"{Shards} shards, jobs of up to {MaxJobMs} ms{(HasGroups ? " in groups" : "")}\n  "
        + string.Join<object>("\n  ", [.. Limits.Select((limit, i) => $"limit {i}: {limit}"), .. Kinds, .. Workers]);

    /// <summary>Either a concurrency, or a rate of one job per interval.</summary>
    internal sealed record NamedLimit(int? Concurrency, int? IntervalMs)
    {
        public override string ToString() => Concurrency is null ? $"1 job per {IntervalMs} ms" : $"concurrency {Concurrency}";
    }

    internal sealed record JobKind(int Queue, int Priority, int[] Limits)
    {
        public override string ToString() => $"jobs of queue {Queue}, priority {Priority}, limits [{string.Join(", ", Limits)}]";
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

namespace RaftQueue.Simulation;

/// <summary>
/// All faults of a run, in order. The schedule is a plain value, so a run can be repeated with events removed or changed. Its
/// text form has one event per line.
/// </summary>
internal sealed record FaultSchedule(IReadOnlyList<FaultEvent> Events)
{
    public static FaultSchedule Empty { get; } = new([]);

    /// <summary>
    /// Generates the fault schedule for a seed from the run's parameters in <c>plan</c>. Each fault pattern that is picked draws
    /// from its own random stream, numbered by the pattern's position in the schedule.
    /// </summary>
    public static FaultSchedule Draw(SeedPlan plan, RandomStreams streams) =>
        new UpgradeFaultGenerator(plan, streams).AddTo(new SeededFaultGenerator(plan, streams).All());

    public static FaultSchedule Parse(string text) =>
        new([
            .. text.Split('\n', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries).Select(FaultEvent.Parse),
        ]);

    public FaultSchedule Without(IReadOnlySet<int> indexes) => new([.. Events.Where((_, index) => !indexes.Contains(index))]);

    public override string ToString() => string.Join('\n', Events);
}

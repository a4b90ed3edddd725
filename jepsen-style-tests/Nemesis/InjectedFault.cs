namespace RaftQueue.Nemesis;

/// <summary>A fault that was injected. Times are those of <see cref="Harness.Clock"/>.</summary>
/// <param name="Fault">The scheduled fault.</param>
/// <param name="Hit">The ids of the nodes that the fault hit; empty for a worker.</param>
/// <param name="Nodes">The number of nodes.</param>
/// <param name="Start">The time just before the injection.</param>
internal sealed record InjectedFault(Fault Fault, IReadOnlyList<int> Hit, int Nodes, double Start)
{
    /// <summary>From when the fault was certainly in effect.</summary>
    public double Injected { get; set; }

    /// <summary>Until when the fault was certainly in effect.</summary>
    public double Healing { get; set; }

    /// <summary>When the fault was healed, and the nodes that it had ended were responding again.</summary>
    public double End { get; set; }

    /// <summary>Whether the fault hit the leader of shard 0.</summary>
    public bool HitLeader { get; init; }

    /// <summary>The ids of the nodes that this fault stops or separates from the majority.</summary>
    public IEnumerable<int> UnavailableNodes =>
        Fault.Kind switch
        {
            FaultKind.Cut => Around(0, Nodes / 2),
            FaultKind.Bridge or FaultKind.Ring => [],
            _ => Hit,
        };

    public override string ToString() => char.ToUpperInvariant(Text[0]) + Text[1..];

    private string Text =>
        Fault.Kind switch
        {
            FaultKind.Cut => $"{Machines(Around(0, Nodes / 2))} cut off from the others",
            FaultKind.OneWay when Fault.IsDeaf => $"{Subject} can send to the others but receives nothing from them",
            FaultKind.OneWay => $"{Subject} receives from the others but cannot send to them",
            FaultKind.Bridge => $"{Machines(Around(0, Nodes / 2))} and {Machines(Around((Nodes / 2) + 1, Nodes / 2))} "
                + $"cannot reach each other, {Machines(Around(Nodes / 2, 1))} reaches all",
            FaultKind.Ring => "every machine reaches only its two neighbours",
            FaultKind.Kill => $"{Subject} is killed without warning and restarts later",
            FaultKind.Stop => $"{Subject} shuts down and restarts later",
            _ => $"{Subject} freezes and resumes later",
        };

    private string Subject =>
        Hit.Count == 0 ? $"worker {Fault.Target.Id}"
        : Hit.Count == Nodes ? "every machine"
        : Machines(Hit);

    private static string Machines(IEnumerable<int> ids) => string.Join(" with ", ids.Select(id => $"machine {id}"));

    /// <summary>
    /// Returns <c>count</c> consecutive nodes, starting <c>position</c> nodes after the fault's target, as in
    /// <see cref="Fault.CutLinks"/>.
    /// </summary>
    private IEnumerable<int> Around(int position, int count) =>
        Enumerable.Range(position, count).Select(at => ((Hit[0] - 1 + at) % Nodes) + 1);
}

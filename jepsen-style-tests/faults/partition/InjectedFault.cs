namespace RaftQueue.Partition;

/// <summary>A fault that was injected.</summary>
/// <param name="Fault">The scheduled fault.</param>
/// <param name="Node">The node that it hit.</param>
/// <param name="Nodes">The number of nodes.</param>
/// <param name="StartNs">The start time, on the clock that timestamps the recorded client calls.</param>
internal sealed record InjectedFault(Fault Fault, int Node, int Nodes, long StartNs)
{
    /// <summary>When the fault was healed.</summary>
    public long EndNs { get; set; }

    /// <summary>The ids of the nodes that this fault stops or separates from the majority.</summary>
    public IEnumerable<int> UnavailableNodes =>
        Fault.Kind switch
        {
            FaultKind.Cut => Enumerable.Range(0, Nodes / 2).Select(at => ((Node - 1 + at) % Nodes) + 1),
            FaultKind.Bridge or FaultKind.Ring => [],
            _ => [Node],
        };

    public override string ToString() => char.ToUpperInvariant(Text[0]) + Text[1..];

    private string Text =>
        Fault.Kind switch
        {
            FaultKind.Cut => $"{Machines(0, Nodes / 2)} cut off from the others",
            FaultKind.OneWay when Fault.IsDeaf => $"{Machines(0, 1)} can send to the others but receives nothing from them",
            FaultKind.OneWay => $"{Machines(0, 1)} receives from the others but cannot send to them",
            FaultKind.Bridge => $"{Machines(0, Nodes / 2)} and {Machines((Nodes / 2) + 1, Nodes / 2)} cannot reach each other, "
                + $"{Machines(Nodes / 2, 1)} reaches all",
            FaultKind.Ring => "every machine reaches only its two neighbours",
            FaultKind.Kill => $"{Machines(0, 1)} is killed without warning and restarts later",
            _ => $"{Machines(0, 1)} freezes and resumes later",
        };

    /// <summary>
    /// Returns text such as "machine 2 with machine 3" for <c>count</c> consecutive nodes, starting <c>position</c> nodes after
    /// the fault's target, as in <see cref="Fault.CutLinks"/>.
    /// </summary>
    private string Machines(int position, int count) =>
        string.Join(" with ", Enumerable.Range(position, count).Select(at => $"machine {((Node - 1 + at) % Nodes) + 1}"));
}

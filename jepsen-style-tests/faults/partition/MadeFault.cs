namespace RaftQueue.Partition;

/// <summary>A fault that happened.</summary>
/// <param name="Fault">As the schedule has it.</param>
/// <param name="Node">Whom it hit.</param>
/// <param name="Nodes">How many there are.</param>
/// <param name="StartNs">By the clock of the history.</param>
internal sealed record MadeFault(Fault Fault, int Node, int Nodes, long StartNs)
{
    /// <summary>When it was mended.</summary>
    public long EndNs { get; set; }

    /// <summary>The machines that cannot work with the others.</summary>
    public IEnumerable<int> Out => Fault.Kind switch
    {
        FaultKind.Cut => Enumerable.Range(0, Nodes / 2).Select(at => ((Node - 1 + at) % Nodes) + 1),
        FaultKind.Bridge or FaultKind.Ring => [],
        _ => [Node],
    };

    /// <summary>For people.</summary>
    public override string ToString() => char.ToUpperInvariant(Text[0]) + Text[1..];

    private string Text => Fault.Kind switch
    {
        FaultKind.Cut => $"{Machines(0, Nodes / 2)} cut off from the others",
        FaultKind.OneWay when Fault.IsDeaf => $"{Machines(0, 1)} reaches the others, and hears nothing from them",
        FaultKind.OneWay => $"{Machines(0, 1)} hears the others, and cannot reach them",
        FaultKind.Bridge => $"{Machines(0, Nodes / 2)} and {Machines((Nodes / 2) + 1, Nodes / 2)} cannot reach each other, {Machines(Nodes / 2, 1)} reaches all",
        FaultKind.Ring => "every machine reaches only its two neighbours",
        FaultKind.Kill => $"{Machines(0, 1)} dies without warning, and starts again later",
        _ => $"{Machines(0, 1)} freezes, and goes on later as if nothing had happened",
    };

    /// <summary>So many from a place on, counted from the one that was hit as <see cref="Fault.Ways"/> does.</summary>
    private string Machines(int place, int count) =>
        string.Join(" with ", Enumerable.Range(place, count).Select(at => $"machine {((Node - 1 + at) % Nodes) + 1}"));
}

namespace RaftQueue.Nemesis;

/// <summary>What a suite reports about a run. Times are those of <see cref="Harness.Clock"/>.</summary>
internal sealed record RunSummary
{
    /// <summary>A sentence that describes the test to readers who do not know Raft.</summary>
    public required string Description { get; init; }

    public required int Nodes { get; init; }

    /// <summary>The time of the first call.</summary>
    public required double Start { get; init; }

    public required IReadOnlyList<Guarantee> Guarantees { get; init; }

    public required string ReplayCommand { get; init; }

    /// <summary>The number of jobs created.</summary>
    public required int Jobs { get; init; }

    /// <summary>Confirmed writes, ordered by response time.</summary>
    public required IReadOnlyList<(double Sent, double Received)> Writes { get; init; }

    /// <summary>When each job was confirmed.</summary>
    public required IReadOnlyList<double> Accepted { get; init; }

    /// <summary>When each job was finished.</summary>
    public required IReadOnlyList<double> Finished { get; init; }

    /// <summary>When new leaders took over in shard 0; null if that was not recorded.</summary>
    public required IReadOnlyList<double>? NewLeaders { get; init; }

    public required IReadOnlyList<FaultImpact> Faults { get; init; }

    /// <summary>Returns the totals, how long clients waited, and one line per guarantee.</summary>
    public IEnumerable<string> Lines()
    {
        string leaders = NewLeaders is null ? "leader changes were not recorded" : $"the leader changed {NewLeaders.Count} times";
        yield return $"{Jobs:N0} jobs; {Faults.Count} faults; {leaders}";
        IEnumerable<string> waits = Faults
            .Where(fault => !fault.LostMajority)
            .GroupBy(fault => fault.Injected.Fault.Kind)
            .OrderBy(kind => kind.Key)
            .Select(Waits);
        if (waits.Any())
            yield return $"interruption while a majority was available, by fault: {string.Join("; ", waits)}";
        foreach (Guarantee guarantee in Guarantees)
            yield return $"{(guarantee.Finding is null ? "ok    " : "FAILED")}  {guarantee.Text}";
    }

    private static string Waits(IGrouping<FaultKind, FaultImpact> kind)
    {
        List<double> waits = [.. kind.Select(fault => 1000 * fault.WaitSeconds).Order()];
        return $"{Fault.NameOf(kind.Key)} {waits[(waits.Count - 1) / 2]:0} ms, at most {waits[^1]:0} ms";
    }
}

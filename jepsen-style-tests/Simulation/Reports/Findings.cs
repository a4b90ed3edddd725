namespace RaftQueue.Simulation;

/// <summary>
/// The violations of a run, in the order they were found. A failing checker does not prevent the others from running. Only the
/// first few findings per property are kept, and the report is captured at the very first finding.
/// </summary>
internal sealed class Findings(Func<Finding, string> buildReport)
{
    private const int MaxPerProperty = 3;

    private readonly List<Finding> _all = [];

    public IReadOnlyList<Finding> All => _all;

    /// <summary>
    /// The plan, the timeline of recent events and the node states at the first finding; empty if there is none.
    /// </summary>
    public string Report { get; private set; } = "";

    public void Record(Exception exception)
    {
        var finding = Finding.Of(exception);
        if (_all.Count == 0)
            Report = buildReport(finding);
        if (
            _all.Count(known => known.Property == finding.Property) < MaxPerProperty
            && !_all.Exists(known => known.Message == finding.Message)
        )
            _all.Add(finding);
    }

    /// <summary>Runs the action and returns whether it completed. An exception is recorded as a finding.</summary>
    public bool Try(Action action)
    {
        try
        {
            action();
            return true;
        }
        catch (Exception exception)
        {
            Record(exception);
            return false;
        }
    }
}

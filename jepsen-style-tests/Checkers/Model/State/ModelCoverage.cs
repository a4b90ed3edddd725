namespace RaftQueue.Checkers.Model;

/// <summary>
/// Coverage counters for rare paths, such as manual retries, bulk changes and late calls, keyed by the action and the state in
/// which it found the job.
/// </summary>
public sealed class ModelCoverage
{
    private readonly SortedDictionary<string, long> _jobs = new(StringComparer.Ordinal);

    /// <summary>The number of commands applied between the acceptance and the end of a purge, redrive or bulk change.</summary>
    public long InterleavedCommands { get; set; }

    public long this[string what] => _jobs.GetValueOrDefault(what);

    public void Add(string what, long jobs = 1) => _jobs[what] = _jobs.GetValueOrDefault(what) + jobs;

    public void Add(ModelCoverage other)
    {
        ArgumentNullException.ThrowIfNull(other);
        InterleavedCommands += other.InterleavedCommands;
        foreach ((string what, long jobs) in other._jobs)
            Add(what, jobs);
    }

    public override string ToString() =>
        $"{string.Join("; ", _jobs.Select(pair => $"{pair.Key} {pair.Value}"))}; "
        + $"{InterleavedCommands} client commands were interleaved with the steps of an operation";
}

namespace RaftQueue.Push;

/// <summary>Counts how often <c>Retry-After</c> has postponed each job, so that none waits forever. Thread-safe.</summary>
internal sealed class Postponements
{
    private const int MaxPerJob = 100;
    private const int MaxTrackedJobs = 100_000;

    private readonly Lock _gate = new();
    private readonly Dictionary<string, int> _counts = new(StringComparer.Ordinal);

    /// <summary>Returns the job's delay, from a second to a day, or null if its attempt must fail instead.</summary>
    public TimeSpan? Postpone(string id, TimeSpan retryAfter)
    {
        lock (_gate)
        {
            int count = _counts.GetValueOrDefault(id);
            if (count == MaxPerJob)
                return null;
            // Jobs that die, or that another process finishes, are never removed individually.
            if (count == 0 && _counts.Count == MaxTrackedJobs)
                _counts.Clear();
            _counts[id] = count + 1;
            return TimeSpan.FromSeconds(Math.Clamp(retryAfter.TotalSeconds, 1, TimeSpan.SecondsPerDay));
        }
    }

    public void Remove(string id)
    {
        lock (_gate)
            _counts.Remove(id);
    }
}

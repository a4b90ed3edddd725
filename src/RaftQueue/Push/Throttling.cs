namespace RaftQueue.Push;

/// <summary>
/// Distinguishes an endpoint that rejects many jobs with 429 or 503 from one that rejects a particular job. The first slows the
/// worker down, and the second eventually costs that job an attempt. Times are monotonic milliseconds. Thread-safe.
/// </summary>
internal sealed class Throttling
{
    /// <summary>A rejection is a strike only if another job has succeeded since the job's previous rejection.</summary>
    private const int MaxStrikes = 100;

    /// <summary>A rejection weighs more if most requests succeed. Under a rate limit, any job can be unlucky often.</summary>
    private const int StrikesIfHealthy = 10;

    private const int MaxTrackedJobs = 100_000;
    private const int RejectionsBeforePause = 10;
    private const long MinPauseMs = 250;
    private const int MaxPauseDoublings = 4;
    private const double MaxBackoffSeconds = 30;

    private readonly Lock _gate = new();
    private readonly Dictionary<string, History> _jobs = new(StringComparer.Ordinal);
    private long _successes;
    private long _rejections;
    private long _unavailableInARow;
    private long _pausedUntilMs;

    public bool IsPaused(long nowMs) => nowMs < Volatile.Read(ref _pausedUntilMs);

    public void RecordSuccess(string id)
    {
        lock (_gate)
        {
            _jobs.Remove(id);
            (_successes, _unavailableInARow) = (_successes + 1, 0);
            Volatile.Write(ref _pausedUntilMs, 0);
        }
    }

    /// <summary>
    /// Pauses the worker after many such requests in a row, for up to 4 s. A proxy accepts connections for an endpoint that is
    /// down, so the whole backlog would otherwise fail at full speed.
    /// </summary>
    public void RecordUnavailable(long nowMs)
    {
        lock (_gate)
        {
            long doublings = Math.Min((++_unavailableInARow / RejectionsBeforePause) - 1, MaxPauseDoublings);
            if (doublings >= 0)
                Volatile.Write(ref _pausedUntilMs, nowMs + (MinPauseMs << (int)doublings));
        }
    }

    /// <summary>Returns when to send the job again, from one second to one day, and whether its attempt has failed.</summary>
    public (TimeSpan Delay, bool Fails) RecordRejection(string id, TimeSpan? retryAfter, long nowMs)
    {
        lock (_gate)
        {
            int strikes = 0;
            if (_jobs.Remove(id, out History last) && _successes - last.Successes is > 0 and long successes)
                strikes = successes > _rejections - last.Rejections ? StrikesIfHealthy : 1;
            var history = new History(last.Count + 1, last.Strikes + strikes, _successes, ++_rejections);
            RecordUnavailable(nowMs);
            // Jobs that another worker finishes are never removed individually.
            if (_jobs.Count == MaxTrackedJobs)
                _jobs.Clear();
            if (history.Strikes < MaxStrikes)
                _jobs.Add(id, history);
            double seconds = retryAfter?.TotalSeconds ?? Math.Min(Math.Pow(2, last.Count), MaxBackoffSeconds);
            return (TimeSpan.FromSeconds(Math.Clamp(seconds, 1, TimeSpan.SecondsPerDay)), history.Strikes >= MaxStrikes);
        }
    }

    /// <summary>A job's rejections and strikes, and the worker's totals at its latest rejection.</summary>
    private readonly record struct History(int Count, int Strikes, long Successes, long Rejections);
}

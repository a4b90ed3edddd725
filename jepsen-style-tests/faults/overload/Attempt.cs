using RaftQueue.Harness;

namespace RaftQueue.Overload;

internal enum Outcome
{
    Unknown,
    Confirmed,
    Rejected,
}

/// <summary>One request of a raw caller, or one call of a client library, which must create its jobs at most once.</summary>
internal sealed class Attempt(bool isRetry = false)
{
    private static int s_count;

    private readonly int _number = Interlocked.Increment(ref s_count);

    public string Name => $"attempt-{_number}";

    public bool IsRetry => isRetry;

    /// <summary>False if the callers had no connection left for the request.</summary>
    public bool IsSent { get; set; } = true;

    public double StartedAt { get; } = Clock.Now;

    public double EndedAt { get; private set; } = double.PositiveInfinity;

    public Outcome Outcome { get; private set; }

    public bool IsConfirmedInTime => Outcome == Outcome.Confirmed && EndedAt - StartedAt <= RawCallers.PatienceSeconds;

    public void End(Outcome outcome) => (Outcome, EndedAt) = (outcome, Clock.Now);
}

namespace RaftQueue.Runtime;

/// <summary>Measures for how long a condition has been true without interruption.</summary>
internal sealed class ConditionTimer
{
    private long? _sinceMs;

    /// <summary>Records the condition's current value, and returns for how many milliseconds it has been true.</summary>
    public long Update(bool isTrue, long nowMs)
    {
        _sinceMs = isTrue ? _sinceMs ?? nowMs : null;
        return nowMs - (_sinceMs ?? nowMs);
    }
}

namespace RaftQueue.Jobs.State;

/// <summary>
/// One entry of a job's attempt history. Its strings are stored in the buffer of the owning <see cref="RunData"/>.
/// </summary>
internal struct RunAttempt
{
    public uint Number;
    public long StartedAt;

    /// <summary>
    /// When the attempt ended. Meaningless while <see cref="Outcome"/> is <see cref="AttemptOutcome.Running"/>.
    /// </summary>
    public long EndedAt;
    public AttemptOutcome Outcome;
    public ByteRange Worker;

    /// <summary>The error, or the reason of a release.</summary>
    public ByteRange Error;

    /// <summary>The number of earlier releases that have been merged into this one.</summary>
    public uint Repeats;
}

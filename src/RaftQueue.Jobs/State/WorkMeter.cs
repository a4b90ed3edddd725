namespace RaftQueue.Jobs.State;

/// <summary>
/// Counts the work of an entry that depends on the stored jobs, so that batches and background steps can end early when their
/// jobs are expensive. The unit is one copied byte. See docs/internals/command-costs.md.
/// </summary>
/// <remarks>
/// The count decides what is applied, so it must be the same on every node. Never count work that depends on a cache, on
/// statistics, or on whether this node responds to the command.
/// </remarks>
internal sealed class WorkMeter
{
    /// <summary>The work after which a command, or the timers of an entry, begin no further job.</summary>
    public const long Budget = 64 << 20;

    private const int PerStep = 2_048;
    private const int PerLogLine = 256;
    private const int PerJsonValue = 640;
    private const int PerParsedByte = 16;
    private const int FreedBytesPerUnit = 16;

    private long _commandStart;

    /// <summary>The work of the current entry so far. It is part of the state hash.</summary>
    public long Total { get; private set; }

    public bool IsCommandSpent => Total - _commandStart >= Budget;

    public void BeginEntry() => Total = _commandStart = 0;

    public void BeginCommand() => _commandStart = Total;

    /// <summary>Counts changes to a few records and index entries each, such as a new job or a link to a dependency.</summary>
    public void AddSteps(long count) => Total += count * PerStep;

    public void AddLogLines(long count) => Total += count * PerLogLine;

    public void AddCopied(long bytes) => Total += bytes;

    public void AddParsed(long bytes) => Total += bytes * PerParsedByte;

    public void AddJsonValues(long count) => Total += count * PerJsonValue;

    /// <summary>Counts stored bytes or, if the number is negative, freed ones.</summary>
    public void AddResized(long bytes) => Total += bytes > 0 ? bytes : -bytes / FreedBytesPerUnit;
}

using RaftQueue.MessagePack;
using RaftQueue.Pages;
using RaftQueue.Primitives;

namespace RaftQueue.Jobs;

/// <summary>
/// The in-memory copy of a running purge, redrive or bulk change. <see cref="Operations.Flush"/> writes it back to the state
/// pages after every log entry.
/// </summary>
internal sealed class RunningOperation
{
    public const int RequiredArguments = 2;

    private readonly byte[] _filter;
    private readonly byte[]? _allowedTargets;

    public OperationRecord Record;

    /// <summary>
    /// Creates the in-memory copy. <paramref name="arguments"/> is the content of <see cref="OperationRecord.Arguments"/>.
    /// </summary>
    public RunningOperation(PageStore pages, long slot, in OperationRecord record, ReadOnlySpan<byte> arguments)
    {
        var reader = new MessagePackReader(arguments);
        bool isRead =
            reader.TryReadRecordHeader(RequiredArguments, out int rest)
            & reader.TryReadStringOrNil(out ReadOnlySpan<byte> target)
            & reader.TryReadRaw(out ReadOnlySpan<byte> filter);
        if (!reader.TryReadAbsent(ref rest))
        {
            isRead &= reader.TryReadString(out ReadOnlySpan<byte> allowedTargets);
            _allowedTargets = allowedTargets.ToArray();
        }

        Invariant.That(isRead, "the arguments of an accepted operation can be decoded");
        _filter = filter.ToArray();
        Slot = slot;
        Record = record;
        Target = target.ToArray();
        Selection = new JobSelection(pages, new PageNumber(record.SelectionPage));
    }

    public long Slot { get; }

    /// <summary>The queue that jobs are moved to; empty for other actions.</summary>
    public byte[] Target { get; }

    public JobSelection Selection { get; }

    /// <summary>
    /// Decodes the bulk operation's job filter, narrowed to the job states that its action applies to. The result is not cached.
    /// </summary>
    public JobFilter ReadFilter()
    {
        Invariant.That(JobFilter.TryRead(_filter, out JobFilter filter), "the filter of an accepted operation can be decoded");
        return filter;
    }

    /// <summary>Returns the filter of a tree's cancellation, with the queues that its caller may use.</summary>
    public JobFilter ReadScope() => ReadFilter() with { AllowedQueues = _allowedTargets };

    /// <summary>
    /// Returns whether the caller that started the operation may use a queue. Moving dead letters back needs this check for each
    /// job, because the queues from which they came are not known in advance.
    /// </summary>
    public bool MayMoveTo(ReadOnlySpan<byte> queue) => _allowedTargets is null || QueuePatterns.Match(_allowedTargets, queue);
}

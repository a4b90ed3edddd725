using RaftQueue.Client;

namespace RaftQueue.Conformance;

/// <summary>The optional last argument of <c>work</c>.</summary>
internal sealed record ExtraOptions(int? MaxPrefetch = null, long? PullAheadMs = null, BatchSettings? Batch = null);

internal sealed record BatchSettings(int MaxSize = 100, long MaxWaitMs = 1000, bool Ordered = false)
{
    public BatchHandlerOptions ToOptions() =>
        new()
        {
            MaxSize = MaxSize,
            Ordered = Ordered,
            MaxWait = TimeSpan.FromMilliseconds(MaxWaitMs),
        };
}

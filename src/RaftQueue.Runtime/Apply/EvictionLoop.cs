using RaftQueue.Pages;
using RaftQueue.Primitives;

namespace RaftQueue.Runtime;

/// <summary>
/// Writes out the pages of all shards that will be evicted next, so that the apply loop does not wait for the disk. Batches are
/// written one at a time in arrival order. While a state still fits in memory, this loop prepares the memory for its next pages
/// instead. Any thread may post to the inbox.
/// </summary>
internal sealed class EvictionLoop : ILoopBody
{
    private readonly Inbox<PageStore> _inbox = new();
    private readonly Queue<PageStore> _waiting = new();

    public ILoopHandle? Handle { get; set; }

    /// <summary>Attaches this loop to a page store. Must be called before the apply loop uses the pages.</summary>
    public void Serve(PageStore pages) =>
        pages.AttachWriter(() =>
        {
            _inbox.Add(pages);
            Handle?.Wake();
        });

    public long RunOnce()
    {
        foreach (PageStore pages in _inbox.TakeAll())
            _waiting.Enqueue(pages);
        if (_waiting.TryDequeue(out PageStore? next))
            next.WriteNextBatch();
        return _waiting.Count > 0 ? 0 : ILoopBody.Never;
    }
}

using RaftQueue.Pages;

namespace RaftQueue.Jobs;

/// <summary>The early removal of succeeded jobs.</summary>
public sealed partial class JobStore
{
    /// <summary>The size of the succeeded jobs, counted as for a quota. Other threads may read it as an estimate.</summary>
    public long HistoryBytes => Root.HistoryBytes;

    /// <summary>The size of the allocated pages. Other threads may read it as an estimate.</summary>
    public long StateBytes => _pages.AllocatedPages * PageStore.PageSize;

    internal ShardState Tables => _state;

    private ResultCode RemoveHistory(ReadOnlySpan<byte> body)
    {
        if (RemoveHistoryCommand.Read(body) is not { } command)
            return ResultCode.InvalidCommand;
        foreach ((long slot, ulong sequence) in command.Jobs)
        {
            bool isRemovable =
                _current.TryTouch(slot, sequence, out JobRecord job, out QueueState queue)
                && !JobHistory.IsKeptIn(queue)
                && _state.History.RemovableAtMs(job) <= _entry.Now;
            if (!isRemovable)
                continue;
            // As at the end of its retention, the job leaves its result to its dependents, and its key to its window.
            _lifecycle.Evict(queue, slot, ref job);
            _entry.MixOutcome(sequence);
            _entry.Output.RemovedHistory.Add(queue.Name);
        }

        return ResultCode.Ok;
    }
}

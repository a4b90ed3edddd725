using System.Runtime.InteropServices;
using RaftQueue.MessagePack;
using RaftQueue.Primitives;

namespace RaftQueue.Jobs;

/// <summary>
/// Does the work of a bulk operation that cancels a tree (see <see cref="TreeLinks"/>). The operation's selection begins with the
/// root, and each job is replaced with its children when it is cancelled. A cancelled job cannot begin a wait, so the operation
/// also reaches the children that are created while it runs.
/// </summary>
/// <remarks>
/// The events come last, because a job that awaits a cancelled event runs again and would compensate. Only an event's own shard
/// knows that the event exists, so every shard searches for the events of every job.
/// A job deep in a large tree can still start while the operation runs. Its handler is then asked to stop.
/// </remarks>
internal sealed class TreeCancellations(ShardState state, JobLifecycle lifecycle, CurrentJobs current) : JobStorePart(state)
{
    private const int MaxLookupsPerMessage = 4_096;

    /// <summary>Cancels a selected job, and selects its children. The caller must reload the job.</summary>
    public void Cancel(RunningOperation operation, long slot, JobRecord job)
    {
        // Finishing the job can remove it, and with it the list of its children.
        List<JobId> children = TreeLinks.ChildrenOf(_state, job);
        _entry.Work.AddSteps(children.Count);
        foreach (JobId child in children)
        {
            if (!operation.Selection.TryFind(child.Sequence, out _))
                operation.Selection.Add(new JobSelection.Entry(child.Sequence, child.Slot, IsSelected: true), _state.IsLarge);
        }

        operation.Selection.Add(
            new JobSelection.Entry(job.Sequence, slot, IsSelected: false, IsEventSearch: true),
            _state.IsLarge
        );
        if (TryCancel(operation.ReadScope(), slot, job, out SkipReason? skipped))
            _operations.Count(operation, skipped);
    }

    /// <summary>Cancels the events of the next jobs, here and in the other shards. Returns the number of lookups.</summary>
    public int CancelEvents(RunningOperation operation, int maxLookups)
    {
        ref OperationRecord record = ref operation.Record;
        var after = new TreeLinks.Cursor((long)record.AfterSequence, record.AfterTime);
        JobFilter scope = operation.ReadScope();
        List<ulong> parents = [];
        int lookups = 0;
        for (; lookups < maxLookups && operation.Selection.TryFirst(out JobSelection.Entry next); lookups++)
        {
            if (!TreeLinks.TryNextEvent(_state, new JobId(next.Sequence, _state.Shard, next.Slot), ref after, out JobId? found))
            {
                operation.Selection.Remove(next);
                parents.Add(next.Sequence);
            }
            else if (TryCancelEvent(scope, found, out SkipReason? skipped))
            {
                _operations.Count(operation, skipped);
            }
        }

        (record.AfterSequence, record.AfterTime) = ((ulong)after.Minor, after.Value);
        var command = new CancelEventsCommand
        {
            Operation = new OperationId(record.Number, _state.Shard, operation.Slot),
            Filter = scope,
            Parents = CollectionsMarshal.AsSpan(parents),
        };
        for (ushort shard = 0; parents.Count > 0 && shard < _state.Settings.Shards; shard++)
        {
            if (shard == _state.Shard.Value)
                continue;
            Send(new ShardId(shard), command);
            record.PendingMessages++;
        }

        return lookups;
    }

    /// <summary>Applies a bounded part of a <see cref="CancelEventsCommand"/>.</summary>
    public ResultCode ApplyCancelEvents(ReadOnlySpan<byte> body)
    {
        if (!CancelEventsCommand.TryRead(body, out CancelEventsCommand command))
            return ResultCode.InvalidCommand;
        var result = new CancelEventsCommand.Result { RemainingParents = command.Parents.Length };
        for (int i = 0; i < MaxLookupsPerMessage && result.RemainingParents > 0 && !_entry.Work.IsCommandSpent; i++)
        {
            var parent = new JobId(command.Parents[^result.RemainingParents], command.Operation.Shard, 0);
            if (!TreeLinks.TryNextEvent(_state, parent, ref command.After, out JobId? found))
                result.RemainingParents--;
            if (!TryCancelEvent(command.Filter, found, out SkipReason? skipped))
                continue;
            result.Changed += skipped is null ? 1 : 0;
            result.Skipped += skipped is null ? 0 : 1;
        }

        result.After = command.After;
        if (_entry.NeedsResult)
            new MessagePackWriter(_entry.Reply).WriteBinary(MemoryMarshal.AsBytes([result]));
        return ResultCode.Ok;
    }

    /// <summary>Counts the result of a <see cref="CancelEventsCommand"/>, and sends its remainder.</summary>
    /// <param name="encodedResult">Empty if the recovery from a lost majority has discarded the message.</param>
    public void CompleteDelivery(ShardId to, byte[] content, ReadOnlySpan<byte> encodedResult)
    {
        Invariant.That(CancelEventsCommand.TryReadContent(content, out CancelEventsCommand sent), "a sent message can be read");
        bool hasRemainder =
            MemoryMarshal.TryRead(encodedResult, out CancelEventsCommand.Result result)
            && result is { RemainingParents: > 0, After.IsValid: true }
            && result.RemainingParents <= sent.Parents.Length;
        if (hasRemainder)
            Send(to, sent with { Parents = sent.Parents[^result.RemainingParents..], After = result.After });
        _operations.CountRemote(sent.Operation, result.Changed, result.Skipped, endsMessage: !hasRemainder);
    }

    private void Send(ShardId to, scoped in CancelEventsCommand command)
    {
        using var content = new PooledBuffer();
        command.WriteContent(new MessagePackWriter(content));
        _state.Send(to, CommandType.CancelEvents, content.WrittenSpan);
    }

    private bool TryCancelEvent(scoped in JobFilter scope, JobId? found, out SkipReason? skipped)
    {
        skipped = null;
        return found is { } id
            && current.TryTouch(id.Slot, id.Sequence, out JobRecord job, out _)
            && TryCancel(scope, id.Slot, job, out skipped);
    }

    /// <summary>Returns whether the operation matches a job, which it has then cancelled or skipped.</summary>
    private bool TryCancel(scoped in JobFilter scope, long slot, JobRecord job, out SkipReason? skipped)
    {
        skipped = null;
        QueueState queue = _queues.At(job.Queue);
        bool isInQueue = scope.Queue.IsEmpty || scope.Queue.SequenceEqual(queue.Name);
        // Dead jobs are cancelled too, because a redrive would restart the tree.
        if (!isInQueue || !BulkAction.Cancel.Selection(scope, isTree: true).Matches(job))
            return false;
        // This check precedes the others, because the counts must not reveal the content of a job that the caller may not read.
        if (!scope.AllowedQueues.IsEmpty && !QueuePatterns.Match(scope.AllowedQueues, queue.Name))
        {
            skipped = SkipReason.Forbidden;
            return true;
        }

        if (scope.NeedsContent && !_state.MatchesDetails(scope, job))
            return false;
        if (job.IsRedrivable)
            lifecycle.CancelDead(queue, slot, ref job);
        else
            skipped = current.Cancel(queue, slot, ref job);
        lifecycle.TrimAfterFinish();
        return true;
    }
}

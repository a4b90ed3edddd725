using RaftQueue.MessagePack;
using RaftQueue.Primitives;

namespace RaftQueue.Jobs;

/// <summary>
/// The deduplication keys of one enqueue command. Repeated jobs are hidden from <see cref="EnqueueCommand.ReadJobs"/> before any
/// other rule sees them, so they replace nothing, conflict with nothing, and need no room.
/// </summary>
internal sealed class DeduplicatedBatch
{
    private readonly ShardState _state;
    private readonly EnqueueRow[] _results;
    private readonly bool[] _isRepeated;

    // The keys that are not stored yet, each with the first job that has it, and the later jobs with such a key.
    private readonly OrderedDictionary<UInt128, int> _newKeys = [];
    private readonly List<(int Job, int First)> _repeatedInBatch = [];

    private DeduplicatedBatch(ShardState state, int count) =>
        (_state, _results, _isRepeated) = (state, new EnqueueRow[count], new bool[count]);

    public bool IsAllRepeated => !_isRepeated.Contains(false);

    /// <summary>What the new keys add to their queue.</summary>
    public long NewBytes => (long)_newKeys.Count * DeduplicationKeys.BytesPerKey;

    /// <summary>Hides the command's repeated jobs, without changing the state. Returns null if the command has no keys.</summary>
    public static DeduplicatedBatch? Of(ShardState state, scoped ref EnqueueCommand command)
    {
        if (command.DeduplicationKeys.IsEmpty || !state.Gates.HasDeduplicationKeys)
            return null;
        var batch = new DeduplicatedBatch(state, command.Count);
        QueueState? queue = state.Queues.Find(command.Queue);
        var keys = new MessagePackReader(command.DeduplicationKeys);
        keys.TryReadArrayHeader(out _);
        for (int i = 0; i < command.Count; i++)
        {
            Invariant.That(DeduplicationKey.TryRead(ref keys, out DeduplicationKey key), "the keys were already validated");
            if (!key.Text.IsEmpty)
                batch._isRepeated[i] = batch.IsRepeated(i, state.Deduplication.HashOf(command.Queue, key.Text), queue, key);
        }

        if (batch._isRepeated.Contains(true))
            command.Hide(batch._isRepeated);
        return batch;
    }

    /// <summary>Records the result of a job that is not repeated.</summary>
    public void SetResult(int job, in EnqueueRow result) => _results[job] = result;

    /// <summary>Stores the new keys, and writes the command's result.</summary>
    /// <param name="queue">The queue, which may be null if all jobs are repeated.</param>
    public ResultCode Finish(QueueState? queue)
    {
        foreach ((UInt128 hash, int job) in _newKeys)
            _state.Deduplication.Add(hash, queue!, _results[job]);
        foreach ((int job, int first) in _repeatedInBatch)
            _results[job] = EnqueueRow.OfRepetition(_results[first].Sequence, _results[first].Slot, _results[first].State);
        if (!_state.Entry.NeedsResult)
            return ResultCode.Ok;
        var writer = new MessagePackWriter(_state.Entry.Reply);
        writer.WriteRowsStart(_results.Length);
        foreach (EnqueueRow result in _results)
            result.Write(writer);
        return ResultCode.Ok;
    }

    private bool IsRepeated(int job, UInt128 hash, QueueState? queue, scoped in DeduplicationKey key)
    {
        EnqueueRow? stored = _state.Deduplication.Find(hash);
        if (!key.FormerRequest.IsEmpty)
            stored ??= FindWindow(queue, key.Text) ?? FindRequest(key.FormerRequest);
        if (stored is { } result)
            _results[job] = result;
        else if (_newKeys.TryAdd(hash, job))
            return false;
        else
            _repeatedInBatch.Add((job, _newKeys[hash]));
        return true;
    }

    private EnqueueRow? FindWindow(QueueState? queue, ReadOnlySpan<byte> key)
    {
        if (queue is null || _state.Keys.Find(queue.Page.Value, new JobKey(key)) is not (not 0 and long slot))
            return null;
        JobRecord job = _state.Jobs.Load(slot);
        return job.Has(JobFlags.KeyUntilWindow) && _state.Jobs.Rare(job).WindowEndMs > _state.Now
            ? EnqueueRow.OfRepetition(job.Sequence, slot, job.State)
            : null;
    }

    private EnqueueRow? FindRequest(ReadOnlySpan<byte> scopedKey)
    {
        bool isStored = _state.Idempotency.TryFind(new() { ScopedKey = scopedKey }, out _, out IdempotencyRecord record);
        if (!isStored || record.Type != CommandType.Enqueue || record.ExpiresAt <= _state.Now)
            return null;
        var result = new MessagePackReader(_state.Idempotency.ReadResult(record));
        return result.TryOpenRows(out int count) && count == 1 && EnqueueRow.TryRead(ref result, out EnqueueRow row)
            ? EnqueueRow.OfRepetition(row.Sequence, row.Slot, row.State)
            : null;
    }
}

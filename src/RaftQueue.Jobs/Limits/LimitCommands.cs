using RaftQueue.MessagePack;
using RaftQueue.Primitives;

namespace RaftQueue.Jobs;

internal sealed class LimitCommands(ShardState state) : JobStorePart(state)
{
    /// <summary>
    /// Sets or deletes a named limit. The result holds whether the limit is new and its <see cref="LimitView"/>, or is empty for
    /// a deletion. A command with a claim changes the limit in all shards.
    /// </summary>
    public ResultCode Put(ReadOnlySpan<byte> body)
    {
        if (!PutLimitCommand.TryRead(body, out PutLimitCommand command))
            return ResultCode.InvalidCommand;
        Limit? stored = _state.Limits.Get(command.Name);
        if (_state.Gates.HasLimitConditions && !command.Condition.HoldsFor(stored is null ? null : WriteCondition.TagOf(stored)))
            return ResultCode.VersionMismatch;
        bool isNew = stored is null;
        if (isNew && command.Limit is null)
            return ResultCode.LimitNotFound;
        if (isNew && !HasRoom())
            return ResultCode.LimitsFull;
        Set(command);
        if (!command.Envelope.Claim.IsNone)
            SendToOtherShards(command);
        _entry.MixOutcome(isNew ? 1UL : 0);
        if (!_entry.NeedsResult || command.Limit is null)
            return ResultCode.Ok;
        var writer = new MessagePackWriter(_entry.Reply);
        writer.WriteRecordHeader(2);
        writer.WriteBool(isNew);
        TryWrite(command.Name, writer);
        return ResultCode.Ok;
    }

    /// <summary>Repeats a change that another shard has accepted, which is therefore never rejected.</summary>
    public ResultCode ApplyChanged(ReadOnlySpan<byte> body)
    {
        if (
            !NameMessage.TryRead(body, out ReadOnlySpan<byte> content)
            || !PutLimitCommand.TryRead(content, out PutLimitCommand command)
        )
            return ResultCode.InvalidCommand;
        Set(command);
        return ResultCode.Ok;
    }

    /// <summary>Writes a configured limit as a <see cref="LimitView"/>. Returns false if there is none with this name.</summary>
    public bool TryWrite(ReadOnlySpan<byte> name, in MessagePackWriter writer)
    {
        if (_state.Limits.Get(name) is not { } limit)
            return false;
        LimitView.Write(writer, name, limit, _state.LimitUses.Running(_state.NumberOf(name)));
        return true;
    }

    /// <summary>
    /// Writes up to <paramref name="limit"/> named limits whose names sort after <c>afterName</c>, in ordinal order, and returns
    /// how many it wrote. Stops early once the output reaches <paramref name="maxBytes"/>.
    /// </summary>
    public int Write(ReadOnlySpan<byte> afterName, int limit, int maxBytes, PooledBuffer into)
    {
        int written = 0;
        int begin = into.Length;
        foreach (byte[] name in _state.Limits.After(afterName.ToArray(), limit))
        {
            if (into.Length - begin >= maxBytes)
                break;
            TryWrite(name, new MessagePackWriter(into));
            written++;
        }

        return written;
    }

    private bool HasRoom()
    {
        int free = JobLimits.MaxLimitSettings - _state.Limits.Count;
        return free > 0
            && (
                !_state.Caller.IsRestricted
                || TokenShares.IsWithinShare(_state.Limits.Count, 1, free)
                || TokenShares.IsWithinShare(_state.Limits.CountMatching(_state.Caller.Queues), 1, free)
            );
    }

    private void Set(scoped in PutLimitCommand command)
    {
        if (command.Limit is null)
            _state.Limits.Remove(command.Name);
        else
            _state.Limits.Set(command.Name, command.Limit);
        _state.LimitUses.ReevaluateAll(_entry.Now);
    }

    private void SendToOtherShards(scoped in PutLimitCommand command)
    {
        using var content = new PooledBuffer();
        PutLimitCommand.Write(new MessagePackWriter(content), default, command.Name, command.Limit);
        for (ushort shard = 0; shard < _state.Settings.Shards; shard++)
        {
            if (shard != _state.Shard.Value)
                _state.Claims.Send(command.Envelope.Claim, new ShardId(shard), CommandType.LimitChanged, content.WrittenSpan);
        }
    }
}

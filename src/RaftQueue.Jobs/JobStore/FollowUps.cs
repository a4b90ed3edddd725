using RaftQueue.Jobs.Commands;
using RaftQueue.Jobs.State;
using RaftQueue.Jobs.Structures;
using RaftQueue.MessagePack;
using RaftQueue.Primitives;

namespace RaftQueue.Jobs;

/// <summary>
/// Enqueues follow-up jobs atomically when another job ends. Those for other shards are sent through
/// <see cref="ShardMessages"/>.
/// </summary>
internal sealed class FollowUps(ShardState state, Enqueues enqueues, CurrentJobs current, Dependents dependents)
    : JobStorePart(state)
{
    /// <summary>
    /// Checks whether any follow-up would be rejected as an enqueue. A full queue or shard is no reason to reject one, because
    /// work that has started must be able to finish. Follow-ups for other shards are checked only against quotas.
    /// </summary>
    /// <param name="followUps">See <see cref="FollowUp.TryReadAll"/>.</param>
    /// <param name="succeeding">The slot of a job whose unique key will be free by then, or 0.</param>
    /// <param name="rejectedIndex">The index of the rejected follow-up, if any.</param>
    public ResultCode Check(ReadOnlySpan<byte> followUps, long succeeding, out int rejectedIndex)
    {
        rejectedIndex = 0;
        HashSet<ulong>? keys = null;
        for (var each = new FollowUp.Reader(followUps); each.MoveNext(); rejectedIndex++)
        {
            if (!_state.IsOwn(each.Current.Queue))
                continue;
            if (dependents.IsAnyMissing(each.Current.Job.DependsOn, earlierJobs: 0, out _))
                return ResultCode.JobNotFound;
            ReadOnlySpan<byte> key = each.Current.Job.UniqueKey;
            bool isTaken =
                !key.IsEmpty
                && !(keys ??= []).Add(SplitMix64.Mix(StableHash.Hash64(each.Current.Queue)) ^ StableHash.Hash64(key));
            bool rejects = each.Current.Job.OnConflict == ConflictChoice.Reject && !key.IsEmpty;
            if (isTaken && rejects)
                return ResultCode.UniqueConflict;
            if (_queues.Find(each.Current.Queue) is not { } queue)
            {
                if (_queues.Count >= _state.Settings.MaxQueues)
                    return ResultCode.TooManyQueues;
                continue;
            }

            if (!rejects)
                continue;
            long holder = current.FindHolder(queue, key);
            if (holder != 0 && holder != succeeding)
                return ResultCode.UniqueConflict;
        }

        return _state.Admission.HasQuotas ? AdmitToQuotas(followUps, succeeding, out rejectedIndex) : ResultCode.Ok;
    }

    /// <summary>Includes the follow-ups for other shards, which cannot be refused when they arrive.</summary>
    private ResultCode AdmitToQuotas(ReadOnlySpan<byte> followUps, long succeeding, out int rejectedIndex)
    {
        rejectedIndex = 0;
        _state.Admission.Begin();
        for (var each = new FollowUp.Reader(followUps); each.MoveNext(); rejectedIndex++)
        {
            long bytes = enqueues.GrowthOf(_queues.Find(each.Current.Queue), each.Current.Job, succeeding);
            ResultCode code = _state.Admission.Add(each.Current.Queue, bytes, _state.IsOwn(each.Current.Queue));
            if (code == ResultCode.Ok)
                continue;
            _state.Admission.HasDeferredItem = true;
            return code;
        }

        _state.Admission.Accept();
        return ResultCode.Ok;
    }

    /// <summary>
    /// Retains the outcomes of the jobs in this shard that the follow-up jobs depend on, until the follow-ups are linked to them.
    /// Must be called before the job that triggers the follow-ups ends, because that job may itself be one of the dependencies.
    /// </summary>
    public void HoldDependencies(ReadOnlySpan<byte> followUps)
    {
        HashSet<(ShardId, JobId)>? held = null; // Each shard subscribes to a job once, which ends one hold.
        for (var each = new FollowUp.Reader(followUps); each.MoveNext(); )
        {
            if (each.Current.Job.DependsOn.IsEmpty)
                continue;
            foreach (JobId id in dependents.Resolve(each.Current.Job.DependsOn, earlier: []))
            {
                if (!_state.TryFind(id, out _))
                    continue;
                if (_state.IsOwn(each.Current.Queue))
                    dependents.Hold(id);
                else if ((held ??= []).Add((_state.ShardOf(each.Current.Queue), id)))
                    dependents.HoldForOtherShard(id);
            }
        }
    }

    /// <summary>Enqueues the follow-ups and writes the id of each, or nil for one in another shard.</summary>
    public void Enqueue(ReadOnlySpan<byte> followUps, LeaseReference ended, in MessagePackWriter writer)
    {
        if (followUps.IsEmpty)
            return;
        Span<byte> id = stackalloc byte[JobId.TextLength];
        var each = new FollowUp.Reader(followUps);
        if (_entry.NeedsResult)
            writer.WriteArrayHeader(each.Count);
        JobId? parent = _state.Successors.IsEnabled ? new JobId(ended.Sequence, _state.Shard, ended.Slot) : null;
        for (var local = new FollowUp.Reader(followUps); local.MoveNext(); )
        {
            if (_state.IsOwn(local.Current.Queue))
                dependents.Subscriptions.Want(local.Current.Job.DependsOn);
        }

        dependents.Subscriptions.Begin(holdsJobs: static _ => false);
        bool areAllLocal = true;
        while (each.MoveNext())
        {
            bool isLocal = _state.IsOwn(each.Current.Queue);
            areAllLocal &= isLocal;
            each.Current.Job.Parent = parent;
            long slot = isLocal ? EnqueueOne(ref each.Current, _state.Caller.Owner) : 0;
            if (!_entry.NeedsResult)
                continue;
            if (isLocal)
                new JobId(_jobs.Load(slot).Sequence, _state.Shard, slot).Format(id);
            writer.WriteStringOrNil(isLocal ? id : default);
        }

        if (!areAllLocal)
            Send(followUps, parent);
    }

    /// <summary>
    /// Enqueues the follow-up jobs of a job that ended in another shard. They are accepted even if the queue or shard is full,
    /// because that job's completion cannot be undone.
    /// </summary>
    public ResultCode Apply(ReadOnlySpan<byte> body)
    {
        if (!FollowUpsCommand.TryRead(body, out FollowUpsCommand command))
            return ResultCode.InvalidCommand;
        ulong owner = _state.Root.ClusterVersion >= ClusterVersions.AccessTokens ? command.Owner : 0;
        ShardId? sender = null;
        for (var each = new FollowUp.Reader(command.FollowUps); each.MoveNext(); )
        {
            sender = each.Current.Job.Parent?.Shard;
            dependents.Subscriptions.Want(each.Current.Job.DependsOn);
        }

        dependents.Subscriptions.Begin(holdsJobs: shard => shard == sender);
        for (var each = new FollowUp.Reader(command.FollowUps); each.MoveNext(); )
            EnqueueOne(ref each.Current, owner);
        return ResultCode.Ok;
    }

    private long EnqueueOne(scoped ref FollowUp followUp, ulong owner)
    {
        QueueState queue = _queues.Find(followUp.Queue) ?? _queues.Create(followUp.Queue);
        _queues.MarkDirty(queue);
        return enqueues.Add(queue, ref followUp.Job, owner);
    }

    /// <summary>
    /// Sends the follow-up jobs whose queues belong to other shards, in one message per shard. Their delays count from now,
    /// regardless of how long delivery takes.
    /// </summary>
    private void Send(ReadOnlySpan<byte> followUps, JobId? parent)
    {
        var shards = new SortedSet<ushort>();
        for (var each = new FollowUp.Reader(followUps); each.MoveNext(); )
        {
            if (!_state.IsOwn(each.Current.Queue))
                shards.Add(_state.ShardOf(each.Current.Queue).Value);
        }

        foreach (ushort shard in shards)
        {
            using var body = new PooledBuffer();
            var writer = new MessagePackWriter(body);
            RecordWriter content = writer.WriteRecordHeader(FollowUpsCommand.RequiredContentFields);
            int listOffset = body.Length;
            writer.WriteArrayHeader(ushort.MaxValue);
            int count = 0;
            for (var each = new FollowUp.Reader(followUps); each.MoveNext(); )
            {
                if (_state.ShardOf(each.Current.Queue).Value != shard)
                    continue;
                ref JobSpec job = ref each.Current.Job;
                job.Parent = parent;
                if (job.DelayMs is not null)
                    (job.RunAtMs, job.DelayMs) = (_entry.DueTime(job.DelayMs, null), null);
                FollowUp.WriteStart(writer, each.Current.Queue);
                job.Write(writer);
                count++;
            }

            MessagePackPatching.SetCount(body, listOffset, count);
            if (content.BeginOptional(_state.Caller.Owner != 0))
                writer.WriteUInt64(_state.Caller.Owner);
            _state.Send(new ShardId(shard), CommandType.FollowUps, body.WrittenSpan);
        }
    }
}

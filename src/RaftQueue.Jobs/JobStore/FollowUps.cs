using RaftQueue.Jobs.Structures;
using RaftQueue.MessagePack;
using RaftQueue.Primitives;

namespace RaftQueue.Jobs;

/// <summary>
/// Enqueues follow-up jobs atomically when a lease ends. Those for other shards are sent through
/// <see cref="ShardMessages"/>.
/// </summary>
internal sealed class FollowUps(ShardState state, Enqueues enqueues, CurrentJobs current, Dependents dependents)
    : JobStorePart(state)
{
    // The jobs that are held for the current item's messages. Each shard subscribes to a job once, which ends one hold.
    private readonly HashSet<(ShardId Subscriber, JobId Job)> _held = [];

    // The revision of the current item's job during its lease. A follow-up may replace that job.
    private long _parentRevision;
    private bool _isParentCancelled; // Whether the cancellation of the current item's job was requested.

    /// <summary>Must be called before anything else is done with the follow-ups of an item.</summary>
    public void BeginItem(ReadOnlySpan<byte> followUps)
    {
        enqueues.Keys.BeginList();
        _entry.Work.AddSteps(new FollowUp.Reader(followUps).Count);
    }

    /// <summary>
    /// Checks whether any follow-up would be rejected as an enqueue. Work that has started must be able to finish, so a full
    /// queue or shard accepts them until the shard is overfull. Follow-ups for other shards are checked only for capacity.
    /// </summary>
    /// <param name="followUps">See <see cref="FollowUp.TryReadAll"/>.</param>
    /// <param name="parent">The job whose lease ends.</param>
    /// <param name="succeeding">The slot of a job whose unique key will be free by then, or 0.</param>
    /// <param name="runsAgain">Whether the parent will run again without waiting for its follow-ups.</param>
    /// <param name="rejectedIndex">The index of the rejected follow-up, if any.</param>
    public ResultCode Check(
        ReadOnlySpan<byte> followUps,
        in JobRecord parent,
        long succeeding,
        bool runsAgain,
        out int rejectedIndex
    )
    {
        if (HasUnresolvableReference(followUps, out rejectedIndex))
            return ResultCode.ReferencesOtherShard;
        rejectedIndex = 0;
        bool isCancelled = parent.Has(JobFlags.CancelRequested);
        if (isCancelled)
            succeeding = Enqueues.AllHolders;
        bool checksReplacements = false;
        HashSet<ulong>? keys = null;
        bool createsQueue = _state.Admission.CreatesRemoteQueue;
        for (var each = new FollowUp.Reader(followUps); each.MoveNext(); rejectedIndex++)
        {
            if (!_state.IsOwn(each.Current.Queue))
                continue;
            if (dependents.IsAnyMissing(each.Current.Job.DependsOn, earlierJobs: rejectedIndex, out _))
                return ResultCode.JobNotFound;
            checksReplacements |= !isCancelled && each.Current.Job.IsRejectableReplacement;
            ReadOnlySpan<byte> key = isCancelled ? default : each.Current.Job.UniqueKey;
            bool isTaken =
                !key.IsEmpty
                && !(keys ??= []).Add(SplitMix64.Mix(StableHash.Hash64(each.Current.Queue)) ^ StableHash.Hash64(key));
            bool rejects = each.Current.Job.OnConflict == ConflictChoice.Reject && !key.IsEmpty;
            if (isTaken && rejects)
                return ResultCode.UniqueConflict;
            if (_queues.Find(each.Current.Queue) is not { } queue)
            {
                createsQueue = true;
                continue;
            }

            if (!rejects)
                continue;
            long holder = current.FindHolder(queue, new JobKey(key));
            if (holder != 0 && holder != succeeding)
                return ResultCode.UniqueConflict;
        }

        if (
            checksReplacements
            && new ReplacementCheck(_state, enqueues.Keys, dependents).FindConflict(followUps, succeeding) is { } conflict
        )
        {
            rejectedIndex = conflict;
            return ResultCode.UniqueConflict;
        }

        rejectedIndex = 0;
        if (!followUps.IsEmpty && GrowsOverfullState(followUps, parent, succeeding, runsAgain))
            return Defer(ResultCode.StateFull);
        return createsQueue || _state.Admission.HasQuotas
            ? Admit(followUps, parent, succeeding, out rejectedIndex)
            : ResultCode.Ok;
    }

    /// <summary>
    /// Finds a follow-up that refers to one whose id its shard cannot know. A shard knows the ids that it assigns itself, and
    /// those that this shard assigns before it sends the other follow-ups.
    /// </summary>
    private bool HasUnresolvableReference(ReadOnlySpan<byte> followUps, out int index)
    {
        index = 0;
        if (_state.Settings.Shards <= 1)
            return false;
        var shards = new List<ShardId>();
        for (var each = new FollowUp.Reader(followUps); each.MoveNext(); index++)
        {
            shards.Add(_state.ShardOf(each.Current.Queue));
            for (var list = new DependencyList(each.Current.Job.DependsOn); list.MoveNext(); )
            {
                if (list.Current.Slot == 0 && shards[list.Current.EarlierJob] is var at && at != _state.Shard && at != shards[^1])
                    return true;
            }
        }

        return false;
    }

    /// <summary>Includes the follow-ups for other shards, which cannot be refused when they arrive.</summary>
    private ResultCode Admit(ReadOnlySpan<byte> followUps, in JobRecord parent, long succeeding, out int rejectedIndex)
    {
        rejectedIndex = 0;
        bool limitsBytes = GrowsWhileSpaceIsShort(followUps, parent, succeeding);
        _state.Admission.Begin();
        for (var each = new FollowUp.Reader(followUps); each.MoveNext(); rejectedIndex++)
        {
            long bytes = enqueues.GrowthOf(_queues.Find(each.Current.Queue), each.Current.Job, succeeding);
            ResultCode code = _state.Admission.AddFollowUp(each.Current.Queue, bytes, limitsBytes);
            if (code != ResultCode.Ok)
                return Defer(code);
        }

        _state.Admission.Accept();
        return ResultCode.Ok;
    }

    private ResultCode Defer(ResultCode code)
    {
        _state.Admission.HasDeferredItem = true;
        _entry.Output.DeferredItems++;
        return code;
    }

    /// <summary>Follow-ups may take the place of their parent in an overfull state, unless the parent keeps it.</summary>
    private bool GrowsOverfullState(ReadOnlySpan<byte> followUps, in JobRecord parent, long succeeding, bool runsAgain)
    {
        (long bytes, bool isOverfull) = (0, false);
        for (var each = new FollowUp.Reader(followUps); !isOverfull && each.MoveNext(); )
            isOverfull = _state.Admission.IsOverfullFor(each.Current.Queue);
        for (var each = new FollowUp.Reader(followUps); isOverfull && each.MoveNext(); )
            bytes += enqueues.GrowthOf(_queues.Find(each.Current.Queue), each.Current.Job, succeeding);
        bool grows = bytes > 0 && (runsAgain || _state.Bytes.Exceeds(bytes, parent));
        _entry.Output.OverfullVerdicts.Add(grows);
        return grows;
    }

    /// <summary>
    /// A full quota has room again only after its jobs have finished, so <c>maxBytes</c> must not stop them. The exception is
    /// work that multiplies while it threatens the space that all queues share.
    /// </summary>
    private bool GrowsWhileSpaceIsShort(ReadOnlySpan<byte> followUps, in JobRecord parent, long succeeding)
    {
        (long bytes, bool isShort) = (0, false);
        for (var each = new FollowUp.Reader(followUps); each.MoveNext(); )
        {
            bytes += enqueues.GrowthOf(_queues.Find(each.Current.Queue), each.Current.Job, succeeding);
            isShort |= _state.Admission.IsSpaceShortFor(each.Current.Queue);
        }

        return isShort && _state.Bytes.Exceeds(bytes, parent);
    }

    /// <summary>
    /// Retains the outcomes of the jobs in this shard that the follow-up jobs depend on, until the follow-ups are linked to them.
    /// Must be called before the job that triggers the follow-ups ends, because that job may itself be one of the dependencies.
    /// </summary>
    /// <param name="followUps">See <see cref="FollowUp.TryReadAll"/>.</param>
    /// <param name="awaited">The dependencies that a release adds to its job, which are retained as well.</param>
    public void Prepare(in JobRecord job, ReadOnlySpan<byte> followUps, ReadOnlySpan<byte> awaited)
    {
        _parentRevision = _jobs.Rare(job).Revision;
        _isParentCancelled = job.Has(JobFlags.CancelRequested);
        _held.Clear();
        for (var each = new FollowUp.Reader(followUps); each.MoveNext(); )
        {
            if (!each.Current.Job.DependsOn.IsEmpty)
                Hold(
                    each.Current.Job.DependsOn,
                    _state.IsOwn(each.Current.Queue) ? _state.Shard : _state.ShardOf(each.Current.Queue)
                );
        }

        if (!awaited.IsEmpty)
            Hold(awaited, _state.Shard);
    }

    private void Hold(ReadOnlySpan<byte> dependsOn, ShardId subscriber)
    {
        foreach (JobId id in dependents.IdsIn(dependsOn))
        {
            if (_state.TryFind(id, out _))
                Hold(id, subscriber);
        }
    }

    private void Hold(in JobId id, ShardId subscriber)
    {
        if (subscriber == _state.Shard)
            dependents.Hold(id);
        else if (_held.Add((subscriber, id)))
            dependents.HoldForOtherShard(id);
    }

    /// <summary>Enqueues the follow-ups and writes the id of each, or nil for one in another shard.</summary>
    /// <param name="awaited">The dependencies that a release adds to its job.</param>
    /// <returns>The ids of those dependencies, which are ready to be linked, or null if there are none.</returns>
    public List<JobId>? Enqueue(
        ReadOnlySpan<byte> followUps,
        LeaseReference ended,
        in MessagePackWriter writer,
        ReadOnlySpan<byte> awaited = default
    )
    {
        if (followUps.IsEmpty && awaited.IsEmpty)
            return null;
        Span<byte> id = stackalloc byte[JobId.TextLength];
        var each = new FollowUp.Reader(followUps);
        if (_entry.NeedsResult && !followUps.IsEmpty)
            writer.WriteArrayHeader(each.Count);
        var parent = new JobId(ended.Sequence, _state.Shard, ended.Slot);
        for (var earlier = new FollowUp.Reader(followUps); earlier.MoveNext(); )
        {
            enqueues.NoteReferences(earlier.Current.Job.DependsOn);
            if (_state.IsOwn(earlier.Current.Queue))
                dependents.Subscriptions.Want(earlier.Current.Job.DependsOn);
        }

        enqueues.NoteReferences(awaited);
        dependents.Subscriptions.Want(awaited);
        dependents.Subscriptions.Begin(holdsJobs: static _ => false);
        bool areAllLocal = true;
        while (each.MoveNext())
        {
            bool isLocal = _state.IsOwn(each.Current.Queue);
            areAllLocal &= isLocal;
            SetParent(ref each.Current.Job, parent);
            if (isLocal)
                EnqueueOne(ref each.Current, _state.Caller.Owner, _isParentCancelled).Format(id);
            else
                enqueues.Skip();
            if (_entry.NeedsResult)
                writer.WriteStringOrNil(isLocal ? id : default);
        }

        if (!areAllLocal)
            Send(followUps, parent);
        List<JobId>? ids = awaited.IsEmpty ? null : dependents.Resolve(awaited, enqueues.Earlier);
        enqueues.EndList();
        return ids;
    }

    /// <summary>
    /// Enqueues the follow-up jobs of a job that ended in another shard. They are accepted even if the queue or shard is full,
    /// because that job's completion cannot be undone.
    /// </summary>
    public ResultCode Apply(ReadOnlySpan<byte> body)
    {
        if (!FollowUpsCommand.TryRead(body, out FollowUpsCommand command))
            return ResultCode.InvalidCommand;
        enqueues.Keys.BeginList();
        ulong owner = command.Owner;
        ShardId? sender = null;
        for (var each = new FollowUp.Reader(command.FollowUps); each.MoveNext(); )
        {
            sender = each.Current.Job.Parent?.Shard;
            enqueues.NoteReferences(each.Current.Job.DependsOn);
            dependents.Subscriptions.Want(each.Current.Job.DependsOn);
        }

        dependents.Subscriptions.Begin(holdsJobs: shard => shard == sender);
        for (var each = new FollowUp.Reader(command.FollowUps); each.MoveNext(); )
            EnqueueOne(ref each.Current, owner, command.AreCancelled);
        enqueues.EndList();
        return ResultCode.Ok;
    }

    private void SetParent(scoped ref JobSpec job, JobId? parent)
    {
        job.Parent = parent;
        job.ParentRevision = job.IsExternal ? _parentRevision : 0;
    }

    private JobId EnqueueOne(scoped ref FollowUp followUp, ulong owner, bool isCancelled)
    {
        followUp.Job.IsCancelled = isCancelled;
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
            using var dependsOn = new PooledBuffer();
            var positions = new List<int?>(); // For each follow-up so far, its index in this message.
            int count = 0;
            for (var each = new FollowUp.Reader(followUps); each.MoveNext(); )
            {
                positions.Add(_state.ShardOf(each.Current.Queue).Value == shard ? count : null);
                if (positions[^1] is null)
                    continue;
                ref JobSpec job = ref each.Current.Job;
                if (!DependencyList.RefersOnlyToFirst(job.DependsOn, count: 0))
                {
                    TranslateReferences(job.DependsOn, new ShardId(shard), positions, dependsOn);
                    job.DependsOn = dependsOn.WrittenSpan;
                }

                SetParent(ref job, parent);
                if (job.DelayMs is not null)
                    (job.RunAtMs, job.DelayMs) = (_entry.DueTime(job.DelayMs, null), null);
                FollowUp.WriteStart(writer, each.Current.Queue);
                job.Write(writer);
                count++;
            }

            MessagePackPatching.SetCount(body, listOffset, count);
            if (content.BeginOptional(_state.Caller.Owner != 0))
                writer.WriteUInt64(_state.Caller.Owner);
            if (content.BeginOptional(_isParentCancelled))
                writer.WriteBool(true);
            _state.Send(new ShardId(shard), CommandType.FollowUps, body.WrittenSpan);
        }
    }

    /// <summary>
    /// Rewrites the dependencies of a follow-up for another shard. A reference becomes an index in the message to that shard, or
    /// the id of the job that this shard has just enqueued.
    /// </summary>
    private void TranslateReferences(ReadOnlySpan<byte> dependsOn, ShardId shard, List<int?> positions, PooledBuffer translated)
    {
        translated.Clear();
        var writer = new MessagePackWriter(translated);
        var each = new DependencyList(dependsOn);
        DependencyList.WriteStart(writer, each.Count, each.RunsAfterFailure);
        while (each.MoveNext())
        {
            Dependency dependency = each.Current;
            if (dependency.Slot == 0 && positions[dependency.EarlierJob] is { } position)
            {
                dependency = new Dependency { EarlierJob = position };
            }
            else if (dependency.Slot == 0)
            {
                JobId id = enqueues.Earlier[dependency.EarlierJob];
                Hold(id, shard);
                dependency = new Dependency
                {
                    Sequence = id.Sequence,
                    Slot = id.Slot,
                    Shard = id.Shard.Value,
                };
            }

            dependency.Write(writer);
        }
    }
}

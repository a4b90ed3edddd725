using RaftQueue.Checkers.Model;
using RaftQueue.Jobs.Commands;
using RaftQueue.Jobs.Tests.Support;
using RaftQueue.Jobs.Views;
using RaftQueue.TestKit;

namespace RaftQueue.Jobs.Tests.Model;

/// <summary>
/// Generates resume states, events for external jobs, and waiting releases. Independent random commands would rarely take one job
/// through several of these, so the steps choose their jobs by the model's state.
/// </summary>
public sealed partial class ModelRun
{
    /// <summary>The verbs from this one until <see cref="FirstDefaultsVerb"/> select long jobs and messages.</summary>
    public const int FirstLongJobVerb = 31;

    private const string AddsMember = """[{"op":"add","path":"/last","value":1}]""";

    private static readonly string LargeState = $"\"{new string('s', JobLimits.MaxInlineBytes)}\"";

    private ModelResume? AnyResume(Choices choices) => choices.OneIn(2) ? Resume(choices) : null;

    private static ModelResume Resume(Choices choices) =>
        new(
            choices.OneIn(30) ? LargeState : choices.Of("null", "0", "[1]", "{\"step\":2}"),
            choices.Of<long?>(null, 0, 1, 300),
            choices.OneIn(2)
        );

    /// <summary>Applies the pending commands, and picks a job that satisfies a condition, if there is one.</summary>
    private ModelJob? JobWhere(Choices choices, Func<ModelJob, bool> condition)
    {
        Flush();
        ModelJob[] jobs = [.. _model.Jobs.Where(job => _model.Find(job.Sequence) is not null && condition(job))];
        return jobs.Length == 0 ? null : choices.Of(jobs);
    }

    /// <summary>Returns the token of a leased job, leasing one if necessary. Sometimes the lease has just expired.</summary>
    private LeaseToken WorkerToken(Choices choices)
    {
        ModelJob? job = choices.OneIn(2) ? null : JobWhere(choices, IsLeased);
        if (job is null)
        {
            string? queue = JobWhere(choices, ready => ready.State == JobState.Ready)?.Queue.Name;
            if (queue is null)
                EnqueueBatch(queue = choices.Of("a", "b"), JobWithOwnKey(choices));
            (long pullAhead, int prefetch) = (choices.Of(0, 5_000), choices.Of(0, 3));
            byte[] body = Bodies.Lease([queue], 1, 2_000, "w1", pullAhead, prefetch: prefetch);
            Add(CommandType.Lease, body, () => _model.Lease([queue], 1, 2_000, "w1", pullAhead, null, prefetch));
            job = JobWhere(choices, IsLeased);
        }

        if (job is null)
            return Pick(choices)[0];
        if (choices.OneIn(12))
            _now = Math.Max(_now, job.LeaseEnd);
        return new LeaseToken(_ids[job.Sequence], job.Fence);

        static bool IsLeased(ModelJob job) => job.State == JobState.Leased;
    }

    private void EnqueueBatch(string queue, params PlainJob[] jobs) =>
        Add(CommandType.Enqueue, Bodies.Enqueue(queue, false, jobs), () => _model.Enqueue(queue, false, jobs, null));

    /// <summary>Stores resume states as a handler does, and then usually ends the lease.</summary>
    private void Work(Choices choices)
    {
        if (choices.OneIn(8))
            PutDeadLetterQueue(choices.Of("a", "b"), choices);
        var item = new ModelItem(WorkerToken(choices));
        if (_model.Gates.PatchesAcrossLeases && choices.OneIn(2))
            item = item with { Token = PatchLeasedState(item, choices) };
        for (int i = choices.Below(3); i > 0; i--)
            Call(CommandType.Extend, [item with { LeaseMs = 2_000, Resume = Resume(choices) }]);
        if (_model.Gates.OrdersProgress)
            ReportInAnyOrder(item with { LeaseMs = 2_000 }, choices);
        if (_model.Gates.HasResumePatches && choices.OneIn(2))
            PatchInAnyOrder(item with { LeaseMs = 2_000 }, choices);
        switch (choices.Below(8))
        {
            case 0 or 1:
                Add(CommandType.Ack, Bodies.Ack([item.Token], "2"), () => _model.Ack([item with { Text = "2" }]));
                break;
            case 2 or 3 or 4:
                if (choices.OneIn(3))
                    item = item with { FollowUps = FollowUps(choices), ThenOnlyIfDead = true };
                Call(CommandType.Nack, [WithAnyWrite(item, choices) with { Dead = choices.OneIn(2), DelayMs = 0 }]);
                break;
            case 5:
                Call(CommandType.Release, [WithAnyWrite(item, choices) with { FollowUps = FollowUps(choices) }]);
                break;
            case 6:
                Add(CommandType.Reschedule, Bodies.Reschedule([item.Token]), () => _model.Reschedule([item]));
                break;
        }

        SteerAfter(item.Token, choices);
    }

    /// <summary>Gives a nack or release a whole state, a patch or neither.</summary>
    private ModelItem WithAnyWrite(ModelItem item, Choices choices) =>
        WithPatchSometimes(item with { Resume = AnyResume(choices) }, choices);

    /// <summary>The patch usually extends what the lease has stored.</summary>
    private ModelItem WithPatchSometimes(ModelItem item, Choices choices)
    {
        if (!_model.Gates.PatchesAcrossLeases || !choices.OneIn(3))
            return item;
        Flush();
        long stored = choices.OneIn(4) ? choices.Below(3) : _model.Find(item.Token.Job.Sequence)?.ResumeSequence ?? 0;
        var patch = new ModelPatch(choices.Of("[]", AddsMember), stored == 0 ? null : stored, stored + 1, choices.OneIn(2));
        return item with { Resume = null, Patch = patch };
    }

    /// <summary>Leaves a state for the job's next lease, and returns a lease that may have patched its own.</summary>
    private LeaseToken PatchLeasedState(ModelItem item, Choices choices)
    {
        Call(CommandType.Release, [item with { Resume = new(StepStates.After(item.Token.Fence, 1)) }]);
        item = new ModelItem(WorkerToken(choices)) { LeaseMs = 2_000 };
        for (int i = choices.Below(3); i > 0; i--)
            Call(CommandType.Extend, [item with { Patch = StepStates.FirstPatchOf(item.Token.Fence, i, choices.OneIn(2)) }]);
        return item.Token;
    }

    private void ReportInAnyOrder(ModelItem extend, Choices choices)
    {
        for (int i = choices.Below(4); i > 0; i--)
            Call(CommandType.Extend, [extend with { Text = $"{i}", ProgressSequence = choices.Of<long?>(null, 0, 1, 2, 300) }]);
    }

    private void PatchInAnyOrder(ModelItem extend, Choices choices)
    {
        ulong fence = extend.Token.Fence;
        if (!choices.OneIn(4))
            Call(CommandType.Extend, [extend with { Resume = new(StepStates.After(fence, 1), Sequence: 1) }]);
        for (int step = 2, last = 2 + choices.Below(4); step <= last; step++)
        {
            if (choices.OneIn(8))
                Call(
                    CommandType.Extend,
                    [extend with { Resume = Resume(choices) with { Sequence = choices.Of<long?>(null, step - 1) } }]
                );
            ModelPatch patch = StepStates.PatchOf(fence, choices.OneIn(4) ? 2 + choices.Below(4) : step, choices.OneIn(2));
            Call(CommandType.Extend, [extend with { Patch = patch }]);
        }
    }

    /// <summary>Releases a job that waits for its follow-ups and for existing jobs, which are usually external.</summary>
    private void Wait(Choices choices)
    {
        if (choices.OneIn(12))
            WaitInGroups(choices);
        LeaseToken token = WorkerToken(choices);
        var followUps = new List<ModelFollowUp>();
        for (int i = choices.Below(4); i > 0; i--)
        {
            PlainJob job = choices.OneIn(3) ? Job(choices) : new PlainJob { IsExternal = choices.OneIn(3) };
            if (!job.IsExternal && choices.OneIn(6))
                job = job with { DependsOn = [AnyEvent(choices)] };
            followUps.Add(new ModelFollowUp(choices.OneIn(3) ? choices.Of("a", "b", "b", "c") : OwnQueue, job));
        }

        // A job cannot wait for a follow-up in another shard, so it rarely tries to.
        List<Dependency> dependsOn =
        [
            .. Enumerable
                .Range(0, followUps.Count)
                .Where(i => (followUps[i].Queue == OwnQueue) != choices.OneIn(6))
                .Select(i => new Dependency { EarlierJob = i }),
        ];
        while (dependsOn.Count == 0 || choices.OneIn(6))
            dependsOn.Add(AnyEvent(choices));
        if (choices.OneIn(20))
            Add(CommandType.Cancel, Bodies.CancelOrRetry(token.Job), () => _model.Cancel(token.Job.Sequence, null));
        var item = new ModelItem(token)
        {
            DelayMs = choices.OneIn(6) ? 300 : null,
            Resume = AnyResume(choices),
            FollowUps = WithReferences(followUps, choices),
            DependsOn = dependsOn,
            RunsAfterFailure = choices.OneIn(2),
        };
        item = WithPatchSometimes(item, choices);
        bool isQuotaFull = _hasQuotas && choices.OneIn(4);
        if (isQuotaFull)
            PutQuota(new Quota("*", MaxQueues: null, MaxBytes: 0));
        Call(CommandType.Release, choices.OneIn(8) ? [item, item] : [item], Key(choices, 11));
        if (isQuotaFull)
            PutQuota(new Quota("*", MaxQueues: null, MaxBytes: 4_000));
        if (choices.OneIn(5))
            Interrupt(choices);
        SteerAfter(token, choices);
    }

    /// <summary>Cancels a blocked job, and then cancels one of its dependencies and retries the job, in either order.</summary>
    private void Interrupt(Choices choices)
    {
        if (JobWhere(choices, job => job.AwaitsDependencies && job.Unmet.Keys.Any(one => one.Job is not null)) is not { } job)
            return;
        (JobId id, JobId dependency) = (_ids[job.Sequence], _ids[job.Unmet.Keys.First(one => one.Job is not null).Id.Sequence]);
        Add(CommandType.Cancel, Bodies.CancelOrRetry(id), () => _model.Cancel(id.Sequence, null));
        if (choices.OneIn(3))
            Add(CommandType.Retry, Bodies.CancelOrRetry(id), () => _model.Retry(id.Sequence, null));
        Add(CommandType.Cancel, Bodies.CancelOrRetry(dependency), () => _model.Cancel(dependency.Sequence, null));
        if (choices.OneIn(2))
            Flush();
        bool force = choices.OneIn(3);
        Add(CommandType.Retry, force ? Bodies.ForceRetry(id) : Bodies.CancelOrRetry(id), () =>
            _model.Retry(id.Sequence, null, force: force)
        );
    }

    private void EnqueueEventsOfOneParent(Choices choices)
    {
        PlainJob job = Job(choices) with { Key = "event", IsExternal = true, Parent = new JobId(1, OtherShard, 0) };
        EnqueueBatch(OwnQueue, job with { ParentRevision = choices.Below(4) }, job with { ParentRevision = choices.Below(8) });
    }

    /// <summary>Makes a job and its descendants wait for children, in so few groups that they often need each other's.</summary>
    private void WaitInGroups(Choices choices)
    {
        Put(OwnQueue, new SettingsPatch { Limits = [("groupConcurrency", choices.Of<object?>(null, 2L))] });
        EnqueueBatch(OwnQueue, Grouped());
        for (int depth = 0; depth < 3; depth++)
        {
            byte[] body = Bodies.Lease([OwnQueue], 1, 2_000, "w1", 0);
            Add(CommandType.Lease, body, () => _model.Lease([OwnQueue], 1, 2_000, "w1", 0, null));
            if (JobWhere(choices, job => job is { State: JobState.Leased, Group: not null }) is not { } parent)
                return;
            var item = new ModelItem(new LeaseToken(_ids[parent.Sequence], parent.Fence))
            {
                FollowUps = [new(OwnQueue, Grouped())],
                DependsOn = [new Dependency { EarlierJob = 0 }],
                RunsAfterFailure = choices.OneIn(2),
            };
            Call(CommandType.Release, [item]);
        }

        PlainJob Grouped() => new() { Group = choices.Of("x", "y", "z"), Priority = JobLimits.MaxPriority };
    }

    private Dependency AnyEvent(Choices choices) =>
        choices.OneIn(8) ? AnyDependency(choices, earlierJobs: null)
        : choices.OneIn(20)
            ? new Dependency
            {
                Sequence = ulong.MaxValue,
                Slot = 1,
                Shard = -1,
            }
        : !choices.OneIn(8) && JobWhere(choices, job => job.IsExternal) is { } external
            ? Bodies.DependencyOn(_ids[external.Sequence])
        : Bodies.DependencyOn(new JobId(1, OtherShard, 1));

    /// <summary>Makes some follow-ups depend on earlier ones.</summary>
    private List<ModelFollowUp> WithReferences(List<ModelFollowUp> followUps, Choices choices)
    {
        for (int i = 1; i < followUps.Count; i++)
        {
            if (followUps[i].Job is not { IsExternal: false } job || choices.OneIn(2))
                continue;
            job = job with { DependsOn = [.. job.DependsOn, new Dependency { EarlierJob = choices.Below(i) }] };
            followUps[i] = followUps[i] with { Job = job };
        }

        return followUps;
    }

    private void Complete(Choices choices)
    {
        if (choices.OneIn(4))
            EnqueueEventsOfOneParent(choices);
        if (choices.OneIn(3))
        {
            PlainJob external = JobWithOwnKey(choices) with { IsExternal = true };
            EnqueueBatch(
                choices.Of("a", "b"),
                choices.OneIn(3) ? external with { Until = UniqueUntil.Window, WindowMs = 5_000 } : external
            );
        }

        bool isWaiting = !choices.OneIn(4);
        ModelJob? job = JobWhere(choices, job => job.IsExternal && job.AwaitsEvent == isWaiting);
        JobId id = job is null ? AnyJob(choices) : _ids[job.Sequence];
        (string? result, string? error) = choices.Of<(string?, string?)>((null, null), ("3", null), (null, "no"), (null, "boom"));
        (int, int)? key = Key(choices, 43);
        string? completedBy = choices.Of<string?>(null, "ada", "grace");
        Add(CommandType.Complete, ItemBodies.Complete(id, result, error, key, completedBy), () =>
            _model.Complete(id.Sequence, result, error, key, completedBy)
        );
        if (job is not null && error is not null && choices.OneIn(3))
        {
            var filter = new ModelFilter { Queue = job.Queue.Name, Ids = [id] };
            Add(CommandType.Bulk, Bodies.Bulk(BulkAction.Retry, filter), () => _model.Bulk(BulkAction.Retry, filter));
        }
    }

    private void Steer(Choices choices)
    {
        ModelJob? job = choices.Below(4) switch
        {
            0 => JobWhere(choices, job => job.ResumeState is not null && job.State is not JobState.Leased),
            1 => JobWhere(choices, job => job.IsExternal && job.State is not JobState.Succeeded),
            2 => JobWhere(choices, job => job.Waits.Count > 0),
            _ => JobWhere(choices, job => job.State is JobState.Dead && job.AsDependency?.Dependents.Any(HasWaited) == true),
        };
        if (job is null)
            ReceiveFollowUps(choices);
        else
            Steer(job, choices);

        static bool HasWaited(ModelJob job) => job.Waits.Count > 0;
    }

    /// <summary>Retries, replaces, changes, moves or cancels a job, and prefers an action that its state allows.</summary>
    private void Steer(ModelJob job, Choices choices)
    {
        (JobId id, string queue) = (_ids[job.Sequence], job.Queue.Name);
        if (job is { State: JobState.Dead, DependsOnRejection: true } && choices.OneIn(2))
        {
            Add(CommandType.Redrive, Bodies.Operation(queue), () => _model.PurgeOrRedrive(queue, isPurge: false));
        }
        else if (choices.OneIn(job.State.IsFinished() ? 5 : 20))
        {
            (string state, long version) = (Resume(choices).State, job.Version);
            Add(CommandType.Retry, Bodies.RetryWithState(id, state, version), () =>
                _model.Retry(id.Sequence, version, resumeState: state)
            );
        }
        else if (job.State.IsFinished() && !choices.OneIn(3))
        {
            Add(CommandType.Retry, Bodies.CancelOrRetry(id), () => _model.Retry(id.Sequence, null));
        }
        else if (job.HoldsKey && choices.OneIn(2))
        {
            PlainJob newer = Job(choices) with { Key = job.Key, OnConflict = ConflictChoice.Replace };
            if (choices.OneIn(3) && job.Payload == job.Given.Payload)
                newer = newer with
                {
                    Payload = job.Given.Payload,
                    Bytes = job.Given.Bytes,
                    ContentType = null,
                    Content = job.Given.Content,
                };
            EnqueueBatch(queue, WithDependencies(newer, choices, earlierJobs: 0));
        }
        else if (job.Dependencies.Count == 0 && choices.OneIn(2))
        {
            (ModelFilter filter, string to) = (new() { Queue = queue, Ids = [id] }, choices.Of(QueueNames));
            Add(CommandType.Bulk, Bodies.Bulk(BulkAction.Move, filter, to: to), () =>
                _model.Bulk(BulkAction.Move, filter, to: to)
            );
        }
        else if (!choices.OneIn(4))
        {
            Change(id, choices.Of(ChangedFields.ResumeState, ChangedFields.Payload, ChangedFields.Schedule), choices);
        }
        else
        {
            Add(CommandType.Cancel, Bodies.CancelOrRetry(id), () => _model.Cancel(id.Sequence, null));
        }
    }

    /// <summary>Sometimes steers a job right after its lease has ended, before a later step can lease it again.</summary>
    private void SteerAfter(LeaseToken token, Choices choices)
    {
        if (choices.OneIn(4) && JobWhere(choices, job => job.Sequence == token.Job.Sequence) is { } job)
            Steer(job, choices);
    }

    private PlainJob JobWithOwnKey(Choices choices) =>
        Job(choices) with
        {
            Key = $"k{_number}",
            Until = UniqueUntil.Finished,
            IsExternal = false,
        };

    private void PutDeadLetterQueue(string queue, Choices choices) =>
        Put(queue, new SettingsPatch { Limits = [("deadLetterQueue", choices.Of("a", "b", "c"))] });

    private void ReceiveFollowUps(Choices choices)
    {
        List<ModelFollowUp> followUps = WithReferences([new(OwnQueue, Job(choices)), new(OwnQueue, Job(choices))], choices);
        bool areCancelled = choices.OneIn(4);
        followUps = followUps.ConvertAll(one => one.CancelIf(areCancelled));
        Add(CommandType.FollowUps, ItemBodies.FollowUps(followUps, areCancelled), () =>
            _model.FollowUps(followUps, owner: 0, key: null)
        );
    }

    /// <summary>Checks how a message with follow-up jobs has translated their references.</summary>
    private void CompareFollowUps(ShardMessage message)
    {
        Assert.True(FollowUpsCommand.TryRead(message.Body, out FollowUpsCommand command));
        var actual = new List<IEnumerable<Dependency>>();
        for (var each = new FollowUp.Reader(command.FollowUps); each.MoveNext(); )
            actual.Add(PlainJob.DecodeDependencies(each.Current.Job.DependsOn));
        ModelMessage expected = _model.Sent.Single(sent => sent.Number == message.From.Sequence);
        Assert.Equal(expected.DependenciesOfFollowUps!.Select(list => list.Select(WithSlot)), actual);

        Dependency WithSlot(Dependency one) =>
            one is { Slot: not 0, Shard: 0 } && _ids.TryGetValue(one.Sequence, out JobId id) ? one with { Slot = id.Slot } : one;
    }
}

using RaftQueue.Checkers.Model;
using RaftQueue.Jobs.Tests.Support;
using RaftQueue.TestKit;

namespace RaftQueue.Jobs.Tests.Model;

/// <summary>
/// Generates successive versions of few keys in few groups, their failures, and what operators do about them. Below cluster
/// version 5, the same steps run without the new fields, and leave the jobs that an upgrade finds.
/// </summary>
public sealed partial class ModelRun
{
    /// <summary>The verbs from this one to <see cref="MaxVerb"/> select the steps of this file.</summary>
    public const int FirstDefaultsVerb = 36;

    private const long DayMs = 86_400_000;

    private bool HasSafeDefaults => _model.Gates.ClusterVersion >= VersionGates.SafeDefaultsVersion;

    /// <summary>Usually returns the same queue, so that the jobs of different steps meet.</summary>
    private static string BusyQueue(Choices choices) => choices.OneIn(6) ? choices.Of("a", "b") : OwnQueue;

    private void UseBuiltInRetention(Choices choices)
    {
        ReplicatedSettings settings = _model.Settings with
        {
            DefaultKeepDeadMs = choices.OneIn(12) ? 5_000 : 14 * DayMs,
            IsDefaultKeepDeadSet = choices.OneIn(12),
        };
        (_caller, _remoteUsage) = (null, null); // The leader's command has no envelope.
        Add(CommandType.Settings, Bodies.Settings(settings), () =>
        {
            _model.Set(settings);
            return ResultText.Head(ResultCode.Ok, false, _index);
        });
    }

    private void ConfigureOrder(Choices choices)
    {
        List<(string, object?)> settings = [];
        if (HasSafeDefaults)
            settings.Add(("onDead", choices.Of("hold", "hold", "hold", "continue", null)));
        if (choices.OneIn(3))
            settings.Add(("groupConcurrency", choices.Of<object?>(null, null, 2L)));
        if (choices.OneIn(3))
            settings.Add(("deadLetterQueue", choices.Of(null, "a", "b", "c")));
        if (choices.OneIn(6))
            settings.Add(("maxJobs", choices.Of<object?>(null, null, 4L)));
        Put(BusyQueue(choices), new SettingsPatch { Limits = settings, UniqueBy = (choices.OneIn(3), choices.OneIn(2)) });
    }

    private PlainJob Version(Choices choices) =>
        NormalizeUniqueOptions(
            (choices.OneIn(8) ? Job(choices) : new PlainJob()) with
            {
                Payload = choices.Of("1", "{\"k\":1}", "{ \"k\": 1 }", "{\"k\":null}", "{\"z\":0}", "{\"z\": 0}"),
                Type = choices.OneIn(5) ? "mail" : null,
                Key = choices.Of("x", "x", "x", "y", "[1]", null, null, null),
                Until = choices.OneIn(16) ? UniqueUntil.Window : choices.Of(UniqueUntil.Leased, UniqueUntil.Finished),
                OnConflict = choices.OneIn(5) ? ConflictChoice.Return : ConflictChoice.Replace,
                MaxDelayMs = null,
                Group = choices.Of("g", "g", "g", "h", null),
                DelayMs = choices.OneIn(8) ? 300 : null,
                RunAtMs = null,
                MaxAttempts = choices.Of(1, 2, 3),
                Retry = new RetryPolicy(BackoffKind.Fixed, choices.Of(0, 200), 200, 0),
            }
        );

    private void EnqueueVersions(Choices choices)
    {
        if (choices.OneIn(12))
            EnqueueBySchedule(choices);
        if (choices.OneIn(4))
            EnqueueRows(choices);
        List<PlainJob> jobs = [];
        for (int i = 1 + choices.Below(3); i > 0; i--)
            jobs.Add(choices.OneIn(3) ? WithDependencies(Version(choices), choices, jobs.Count) : Version(choices));
        (string queue, bool requiresQueue) = (BusyQueue(choices), HasSafeDefaults && choices.OneIn(10));
        Add(CommandType.Enqueue, Bodies.Enqueue(queue, false, jobs, requiresQueue: requiresQueue), () =>
            _model.Enqueue(queue, false, jobs, null, requiresQueue)
        );
    }

    /// <summary>Sends few rows again and again, in all their forms. Below version 5, both sides must ignore their keys.</summary>
    private void EnqueueRows(Choices choices)
    {
        List<PlainJob> jobs = [];
        for (int i = 1 + choices.Below(4); i > 0; i--)
        {
            PlainJob job = Version(choices) with
            {
                DeduplicationKey = choices.Of(null, "x", "y", $"row {choices.Below(8)}", $"row {choices.Below(8)}"),
                FormerRequest = choices.OneIn(2) ? 101 + choices.Below(3) : null,
                KeepMs = choices.OneIn(2) ? 0 : null,
            };
            job = job.Key is not null && choices.OneIn(5) ? job with { OnConflict = ConflictChoice.Reject } : job;
            job = job.Key is not null && choices.OneIn(5) ? job with { Until = UniqueUntil.Window, WindowMs = 900 } : job;
            jobs.Add(job);
        }

        string queue = BusyQueue(choices);
        (int Hash, int Body)? key = choices.OneIn(3) ? (101 + choices.Below(3), 0) : null;
        // The hash in an encoded envelope is one more than its argument.
        byte[] body = Bodies.Enqueue(queue, false, jobs, key is { } given ? (given.Hash - 1, given.Body) : null);
        Add(CommandType.Enqueue, body, () => _model.Enqueue(queue, false, jobs, key));
    }

    private void EnqueueBySchedule(Choices choices)
    {
        PlainSchedule schedule = ScheduleOf(choices) with { Queue = OwnQueue, Job = Version(choices) };
        Add(CommandType.PutSchedule, Bodies.PutSchedule("s", schedule), () => _model.PutSchedule("s", schedule));
        Add(CommandType.RunSchedule, Bodies.Schedule("s"), () => _model.RunSchedule("s"));
    }

    /// <summary>Leases jobs, enqueues others meanwhile, and ends some leases.</summary>
    private void RunVersions(Choices choices)
    {
        (string[] queues, int max, string[]? types) = (
            [BusyQueue(choices)],
            choices.Of(1, 2, 5),
            choices.Of<string[]?>(["*"], null)
        );
        long pullAhead = choices.OneIn(5) ? 1_000 : 0;
        Add(CommandType.Lease, Bodies.Lease(queues, max, 600, "w1", pullAhead, orderedBatchTypes: types), () =>
            _model.Lease(queues, max, 600, "w1", pullAhead, null, 0, types)
        );
        if (choices.OneIn(2))
            EnqueueVersions(choices);
        for (int i = choices.Below(4); i > 0; i--)
        {
            if (choices.OneIn(3))
                EndAnyLease(choices);
            else if (JobWhere(choices, job => job.State == JobState.Leased) is { } job)
                EndVersion(new ModelItem(new LeaseToken(_ids[job.Sequence], job.Fence)), choices);
        }
    }

    private void EndVersion(ModelItem item, Choices choices)
    {
        JobId id = item.Token.Job;
        if (choices.OneIn(6))
            Add(CommandType.Cancel, Bodies.CancelOrRetry(id), () => _model.Cancel(id.Sequence, null));
        if (_model.Gates.HasMessages && choices.OneIn(6))
            SendMessage(id, choices);
        if (choices.OneIn(4))
            item = item with { FollowUps = [new(BusyQueue(choices), Version(choices)), new(OwnQueue, Version(choices))] };
        switch (choices.Below(9))
        {
            case 0 or 1:
                item = item with { UnlessCancelled = HasSafeDefaults && choices.OneIn(2), Text = "2", Logs = Logs(choices) };
                Call(CommandType.Ack, choices.OneIn(4) ? [item, item] : [item]);
                break;
            case 2:
                Call(CommandType.Reschedule, [item with { DelayMs = choices.Of(0, 300) }]);
                break;
            case 3:
                PlainJob child = choices.OneIn(2) ? Version(choices) : new PlainJob { MaxAttempts = 1 };
                Call(
                    CommandType.Release,
                    [item with { FollowUps = [new(OwnQueue, child)], DependsOn = [new() { EarlierJob = 0 }] }]
                );
                break;
            default:
                Call(
                    CommandType.Nack,
                    [item with { Dead = !choices.OneIn(3), Resume = choices.OneIn(4) ? Resume(choices) : null }]
                );
                break;
        }
    }

    /// <summary>Deals with jobs that have failed, or that wait for an earlier version.</summary>
    private void Operate(Choices choices)
    {
        ModelJob? job = choices.OneIn(4)
            ? JobWhere(choices, job => job.Key is not null)
            : JobWhere(choices, job => job.State == JobState.Dead || job.UnreadMessages > 0);
        if (job is null)
            return;
        JobId id = _ids[job.Sequence];
        if (job.UnreadMessages > 0 && choices.OneIn(2))
        {
            ChooseMessages(job, choices);
            return;
        }

        switch (choices.Below(10))
        {
            case < 4:
                Add(CommandType.Retry, Bodies.CancelOrRetry(id), () => _model.Retry(id.Sequence, null));
                break;
            case 4:
                Add(CommandType.Cancel, Bodies.CancelOrRetry(id), () => _model.Cancel(id.Sequence, null));
                break;
            case 5:
                string? reformatted = job.PayloadKind == PayloadKind.Json ? $" {job.Payload}" : null;
                var edited = new PlainJob { Payload = choices.Of(reformatted, Version(choices).Payload) };
                ChangedFields fields = ChangedFields.Payload | (choices.OneIn(3) ? ChangedFields.ResumeState : default);
                Add(CommandType.Change, Bodies.Change(id, fields, edited), () =>
                    _model.Change(id.Sequence, null, fields, edited)
                );
                break;
            case 6:
                Steer(job, choices);
                break;
            default:
                OperateInBulk(job, choices);
                break;
        }
    }

    private void OperateInBulk(ModelJob job, Choices choices)
    {
        BulkAction action = choices.Of(BulkAction.Retry, BulkAction.Retry, BulkAction.Cancel, BulkAction.Delete, BulkAction.Move);
        string? to = action == BulkAction.Move ? choices.Of(QueueNames) : null;
        var filter = new ModelFilter
        {
            Queue = job.Queue.Name,
            States = choices.OneIn(2) ? [job.State] : [],
            HoldsGroup = HasSafeDefaults && job.HoldsGroup && choices.OneIn(2),
            HasUnreadMessages = HasSafeDefaults && job.UnreadMessages > 0 && choices.OneIn(2),
        };
        Flush();
        List(filter);
        Add(CommandType.Bulk, Bodies.Bulk(action, filter, to: to), () => _model.Bulk(action, filter, to: to));
    }

    private void PassWeeks(Choices choices)
    {
        if (!choices.OneIn(3))
            return;
        DeleteSchedules();
        _now += choices.Of(13, 15, 15) * DayMs;
        Tick();
        if (choices.OneIn(3))
            RemoveHistory(choices);
    }
}

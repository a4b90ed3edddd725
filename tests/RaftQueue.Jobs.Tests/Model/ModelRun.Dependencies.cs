using RaftQueue.Checkers.Model;
using RaftQueue.Jobs.Tests.Support;
using RaftQueue.Jobs.Views;
using RaftQueue.Primitives;
using RaftQueue.TestKit;

namespace RaftQueue.Jobs.Tests.Model;

/// <summary>
/// Generates dependencies on earlier jobs of the same enqueue, on unfinished, finished, removed and unknown jobs, and on jobs of
/// another shard, which this class simulates.
/// </summary>
public sealed partial class ModelRun
{
    private static readonly ShardId OtherShard = new(1);

    // Each dependency of a local job on a job of the other shard has a number, which that shard quotes when it reports a change.
    // This list holds those numbers.
    private readonly List<ulong> _remoteWaits = [];

    // The subscriptions that the other shard has begun.
    private readonly List<Dependency> _subscribers = [];

    /// <summary>Adds random dependencies to one job in three.</summary>
    /// <param name="earlierJobs">
    /// The number of jobs that precede this one in the same enqueue, or null if it is not part of an enqueue.
    /// </param>
    private PlainJob WithDependencies(PlainJob job, Choices choices, int? earlierJobs)
    {
        if (job.IsExternal || !choices.OneIn(3))
            return job;
        var dependsOn = new List<Dependency>();
        for (int i = 1 + choices.Below(3); i > 0; i--)
            dependsOn.Add(AnyDependency(choices, earlierJobs));
        return job with { DependsOn = dependsOn, RunsAfterFailure = choices.OneIn(3) };
    }

    private Dependency AnyDependency(Choices choices, int? earlierJobs)
    {
        if (earlierJobs is { } earlier && choices.OneIn(earlier > 0 ? 2 : 50))
            return new Dependency
            {
                EarlierJob = choices.Below(
                    earlier
                        + (
                            choices.OneIn(20) ? 2
                            : earlier > 0 ? 0
                            : 1
                        )
                ),
            };
        if (choices.OneIn(6))
        {
            // A job has one slot, so two different ids never share a sequence number.
            int number = 1 + choices.Below(5);
            return Bodies.DependencyOn(new JobId((ulong)number, OtherShard, number));
        }

        JobId id = AnyJob(choices);
        // Usually pick an existing job, because an unknown dependency rejects the whole enqueue.
        for (int i = choices.OneIn(12) ? 0 : 20; i > 0 && _model.Find(id.Sequence) is null; i--)
            id = AnyJob(choices);
        return new Dependency
        {
            Sequence = id.Sequence,
            Slot = id.Slot,
            Shard = id.Shard.Value,
        };
    }

    /// <summary>
    /// Simulates a message from the other shard: it sends follow-up jobs, its jobs depend on local jobs, or one of its jobs that
    /// a local job waits for has changed.
    /// </summary>
    private void ReceiveFromOtherShard(Choices choices)
    {
        (int, int)? key = choices.OneIn(3) ? (39 + choices.Below(2), 0) : null;
        if (choices.OneIn(6))
        {
            JobId[] held = [AnyJob(choices), AnyJob(choices)];
            bool ends = choices.OneIn(3);
            Add(CommandType.HoldDependencies, ends ? Bodies.EndHolds(held) : Bodies.HoldDependencies(held), () =>
                _model.HoldDependencies([.. held.Select(id => id.Sequence)], ends)
            );
            return;
        }

        if (choices.OneIn(6))
        {
            ReceiveFollowUps(choices);
            return;
        }

        if (_subscribers.Count > 0 && choices.OneIn(5))
        {
            Await([_subscribers[choices.Below(_subscribers.Count)]], key, AwaitMode.End);
            return;
        }

        if (choices.OneIn(3))
        {
            var jobs = new List<Dependency>();
            for (int i = 1 + choices.Below(3); i > 0; i--)
            {
                JobId id = AnyJob(choices);
                jobs.Add(
                    new Dependency
                    {
                        Sequence = id.Sequence,
                        Slot = id.Slot,
                        Shard = 0,
                        Number = 1 + (ulong)choices.Below(200),
                    }
                );
            }

            _subscribers.AddRange(jobs);
            Await(jobs, key, choices.Of(AwaitMode.Lasting, AwaitMode.LastingAfterHold));
            return;
        }

        ulong number =
            _remoteWaits.Count == 0 || choices.OneIn(20)
                ? 1 + (ulong)choices.Below(50)
                : _remoteWaits[choices.Below(_remoteWaits.Count)];
        DependencyStatus status = choices.OneIn(2) ? DependencyStatus.Failed : choices.Of(Enum.GetValues<DependencyStatus>());
        ulong[] numbers = [number, .. _remoteWaits.Where(_ => choices.OneIn(4))];
        Report(numbers, (ulong)(_index + choices.Below(4)), status, choices.OneIn(3), choices.Of(null, "\"there\"", "7"), key);
    }

    private void Await(List<Dependency> jobs, (int, int)? key, AwaitMode mode) =>
        Add(CommandType.Await, Bodies.Await(OtherShard, [.. jobs], key, mode), () =>
            _model.Await(OtherShard, jobs.ConvertAll(one => (one.Sequence, one.Number)), key, mode)
        );

    private void Report(
        ulong[] numbers,
        ulong version,
        DependencyStatus status,
        bool wasCancelled,
        string? result,
        (int, int)? key = null
    )
    {
        (JobReason, string?)[] failures = [default, (JobReason.Expired, null), (JobReason.Nacked, "boom"), (JobReason.None, "3")];
        (JobReason, string?) failure = status != DependencyStatus.Succeeded ? failures[(version + numbers[0]) % 4] : default;
        bool isRejected = status != DependencyStatus.Succeeded && version % 3 == 0;
        Add(
            CommandType.DependencyChanged,
            Bodies.DependencyChanged(numbers[0], version, status, wasCancelled, result, key, numbers[1..], failure, isRejected),
            () => _model.DependencyChanged(numbers, version, status, wasCancelled, result, key, failure, isRejected)
        );
    }

    /// <summary>
    /// Simulates a second shard that receives a message from the shard under test. It records which of its jobs that shard waits
    /// for, checks follow-up jobs, and ignores all other messages.
    /// </summary>
    private void DeliverToOtherShard(ShardMessage message)
    {
        if (message.Type == CommandType.FollowUps)
            CompareFollowUps(message);
        if (message.Type != CommandType.Await)
            return;
        Assert.True(AwaitCommand.TryRead(message.Body, out AwaitCommand command));
        while (command.Mode != AwaitMode.End && command.TryNext(out Dependency one))
            _remoteWaits.Add(one.Number);
    }

    /// <summary>
    /// Exchanges messages between the shard under test and the simulated other shard, until none are left and no local job waits
    /// for a job of the other shard.
    /// </summary>
    private void DrainShardMessages()
    {
        if (_subscribers.Count > 0)
            Await([.. _subscribers], key: null, AwaitMode.End);
        _subscribers.Clear();
        do
        {
            foreach (ShardMessage message in _local.Store.Messages())
            {
                DeliverToOtherShard(message);
                Add(CommandType.Delivered, Bodies.Delivered(message.From, null), () => _model.Moved(message.From.Sequence, null));
            }

            foreach (ulong number in _remoteWaits)
                Report([number], ulong.MaxValue, DependencyStatus.Lost, wasCancelled: false, result: null);
            _remoteWaits.Clear();
            Tick();
            while (_local.Store.HasDueWork)
                Tick();
        } while (_local.Store.HasMessages);
    }
}

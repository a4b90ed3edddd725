using RaftQueue.Checkers.Model;
using RaftQueue.Jobs.Tests.Support;
using RaftQueue.TestKit;

namespace RaftQueue.Jobs.Tests.Model;

public sealed partial class ModelRun
{
    /// <summary>Leases ordered batches from deep groups, and ends their leases in any way and order.</summary>
    public static void CheckOrderedBatches(int seed)
    {
        var choices = new Choices(seed);
        using var run = new ModelRun(localPages: 0, followerPages: 0, checkReads: true);
        run.Put("a", new SettingsPatch { Limits = [("deadLetterQueue", choices.Of<object?>(null, "b"))] });
        for (int round = 0; round < 30; round++)
        {
            run.EnqueueBatch("a", [.. Enumerable.Range(0, 4).Select(_ => InDeepGroup(choices))]);
            (int max, string[]? types) = (choices.Of(3, 10), choices.Of<string[]?>(["*"], ["*"], ["other", "sync"], null));
            (int size, int prefetch) = (types is null ? 0 : choices.Of(0, 1, 3, 10), choices.Of(0, 0, 2));
            byte[] body = Bodies.Lease(
                ["a", "b"],
                max,
                500,
                "w1",
                prefetch: prefetch,
                orderedBatchTypes: types,
                orderedBatchSize: size
            );
            run.Add(CommandType.Lease, body, () => run._model.Lease(["a", "b"], max, 500, "w1", 0, null, prefetch, types, size));
            for (int calls = choices.Below(14); calls > 0; calls--)
                run.EndAnyLease(choices);
            run.RunStep(new RawStep(choices.Below(MaxVerb + 1), choices.Below(400), false, choices.Below(int.MaxValue)));
        }

        run.Flush();
    }

    private static PlainJob InDeepGroup(Choices choices) =>
        NormalizeUniqueOptions(
            new()
            {
                Group = choices.Of("x", "x", "y"),
                Type = choices.OneIn(12) ? null : "sync",
                Priority = choices.OneIn(4) ? 5 : null,
                MaxAttempts = choices.OneIn(12) ? 1 : 3,
                Retry = new RetryPolicy(BackoffKind.Fixed, choices.Of(0, 200), 200, 0),
                Limits = choices.OneIn(20) ? ["x"] : [],
                ExpireAfterMs = choices.OneIn(8) ? 1_000 : null,
                TimeoutMs = choices.OneIn(8) ? 200 : null,
                DelayMs = choices.OneIn(8) ? 100 : null,
                Key = choices.OneIn(3) ? $"k{choices.Below(3)}" : null,
                OnConflict = ConflictChoice.Replace,
            }
        );

    /// <summary>Also uses the tokens of leases that have expired.</summary>
    private void EndAnyLease(Choices choices)
    {
        if (JobWhere(choices, job => job.Fence != 0 && !job.State.IsFinished()) is not { } job)
            return;
        var item = new ModelItem(new LeaseToken(_ids[job.Sequence], job.Fence));
        long delayMs = choices.Of(0, 0, 300);
        switch (choices.Below(14))
        {
            case 0 or 1:
                Call(CommandType.Nack, [item with { DelayMs = delayMs, Dead = choices.OneIn(4) }]);
                break;
            case 2 or 3 or 4:
                Call(CommandType.Release, [item with { DelayMs = delayMs }]);
                break;
            case 5:
                Add(CommandType.Reschedule, Bodies.Reschedule([item.Token], delayMs), () =>
                    _model.Reschedule([item with { DelayMs = delayMs }])
                );
                break;
            case 6:
                Call(CommandType.Extend, [item with { LeaseMs = 500 }]);
                break;
            case 7:
                Add(CommandType.Cancel, Bodies.CancelOrRetry(item.Token.Job), () => _model.Cancel(job.Sequence, null));
                break;
            default:
                Add(CommandType.Ack, Bodies.Ack([item.Token]), () => _model.Ack([item]));
                break;
        }
    }
}

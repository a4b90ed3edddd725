using RaftQueue.Checkers.Model;
using RaftQueue.Jobs.Tests.Support;
using RaftQueue.TestKit;

namespace RaftQueue.Jobs.Tests.Model;

public sealed partial class ModelRun
{
    /// <summary>Prefetches from a backlog of many groups, which the other runs never build up, between random steps.</summary>
    public static void CheckPrefetchInGroups(int seed)
    {
        using var run = new ModelRun(localPages: 0, followerPages: 0, checkReads: false);
        var choices = new Choices(seed);
        run.EnqueueBatch("a", [.. Enumerable.Range(0, 80).Select(_ => Grouped())]);
        for (int round = 0; round < 20; round++)
        {
            byte[] body = Bodies.Lease(["a"], 2, 500, "w1", 0, prefetch: 8);
            run.Add(CommandType.Lease, body, () => run._model.Lease(["a"], 2, 500, "w1", 0, null, prefetch: 8));
            run.Flush();
            run.Call(CommandType.Release, [new ModelItem(run._tokens[^1])]);
            run.RunStep(new RawStep(choices.Below(MaxVerb + 1), choices.Below(400), false, choices.Below(int.MaxValue)));
        }

        run.Flush();

        PlainJob Grouped() =>
            new()
            {
                Group = $"g{choices.Below(60)}",
                Priority = choices.OneIn(8) ? 0 : 1,
                TimeoutMs = choices.OneIn(12) ? 9_999 : 10_000,
            };
    }
}

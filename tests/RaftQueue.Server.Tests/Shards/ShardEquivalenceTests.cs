using System.Globalization;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Nodes;
using FsCheck;
using FsCheck.Fluent;
using RaftQueue.TestKit;

namespace RaftQueue.Server.Tests.Shards;

public sealed class ShardEquivalenceTests
{
    private const string Variable = "RAFTQUEUE_SHARDS_STEPS";
    private const int StepCount = 60;
    private const int MaxShrinkRuns = 150;

    /// <summary>Every kind of record occupies whole pages, of which each shard has its own.</summary>
    private const long PartlyUsedBytesPerShard = 40 * 4096;

    /// <summary>A shard keeps the receipts of the last messages that it received, and its claims on names.</summary>
    private const long RemainingBytesPerShard = 9 * 4096;

    private static readonly JsonSerializerOptions s_unescaped = new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    [Fact]
    public Task OneShardAndFourHaveTheSameOutcomesAndAboutTheSameSize() =>
        Task.Run(() =>
        {
            if (Environment.GetEnvironmentVariable(Variable) is { Length: > 0 } given)
            {
                Compare(Parse(given));
                return;
            }

            int shrinkRuns = 0;
            Gen<int[]> workloads = Gen.ArrayOf(Gen.Choose(0, 999_999), StepCount);
            Prop.ForAll(Arb.From(workloads, seeds => Shrink(seeds).TakeWhile(_ => shrinkRuns++ < MaxShrinkRuns)), Compare)
                .Check(Config.QuickThrowOnFailure.WithMaxTest(TestRuns.Times(10)).WithQuietOnSuccess(true));
        });

    /// <summary>The last request waits for its queue's turn at a limit, while the cluster time stands still.</summary>
    [Fact]
    [Trait("Category", "Long")]
    public Task AWaitForATurnEndsAlthoughTheClockStandsStill()
    {
        const string Steps =
            "130615,209090,338070,795351,14079,815892,76340,380952,440980,890192,533648,948031,74373,584486,803624,34067,690464,"
            + "688093,728904,522606,346034,271895,40685,574149,491085,76899,143046,19367,897396,697012,362887,823311,957821,"
            + "645482,346146,11615,576640,245191,286007,585233,231345";
        return Task.Run(() => Compare(Parse(Steps)));
    }

    private static int[] Parse(string steps) =>
        [.. steps.Split(',').Select(seed => int.Parse(seed, CultureInfo.InvariantCulture))];

    private static IEnumerable<int[]> Shrink(int[] seeds)
    {
        for (int size = seeds.Length / 2; size >= 1; size /= 2)
        {
            for (int start = seeds.Length - size; start >= 0; start -= size)
                yield return [.. seeds[..start], .. seeds[(start + size)..]];
        }
    }

    private static void Compare(int[] seeds)
    {
        using var one = new ObservedNode(shards: 1, (ulong)seeds[0]);
        using var many = new ObservedNode(RandomRequests.Shards, (ulong)seeds[0]);
        var history = new List<string>();
        try
        {
            Run(one, many, seeds, history);
        }
        catch (Exception failure)
        {
            throw new InvalidOperationException(
                $"{string.Join('\n', history)}\n\n{failure.Message}\n\nTo reproduce: {Variable}={string.Join(',', seeds)} "
                    + $"dotnet test -c Release tests/RaftQueue.Server.Tests --filter {nameof(ShardEquivalenceTests)}",
                failure
            );
        }
    }

    private static void Run(ObservedNode one, ObservedNode many, int[] seeds, List<string> history)
    {
        long emptyDifference = many.Node.StateBytes - one.Node.StateBytes;
        var setup = new RandomRequests(one, seeds[0], step: 0);
        for (int queue = 0; queue < RandomRequests.Queues.Length; queue++)
            Send(setup.ConfigureQueue(queue));
        foreach (string limit in RandomRequests.Limits)
            Send(setup.ConfigureLimit(limit));
        for (int step = 1; step <= seeds.Length; step++)
        {
            // The additional millisecond keeps the timers of different steps apart.
            AdvanceTo(step * (RandomRequests.StepMs + 1));
            Send(new RandomRequests(one, seeds[step - 1], step).Next());
        }

        CompareState();
        foreach (string schedule in RandomRequests.Schedules)
            Send(($"DELETE /v1/schedules/{schedule}", null));
        AdvanceTo((seeds.Length + 200) * RandomRequests.StepMs);
        Send(("POST /v1/jobs/bulk", JsonNode.Parse("""{"action":"cancel","filter":{},"all":true}""")));
        AdvanceTo((long)TimeSpan.FromDays(30).TotalMilliseconds);
        foreach (string queue in RandomRequests.Queues)
            Send(($"DELETE /v1/queues/{queue}", null));
        foreach (string limit in RandomRequests.Limits)
            Send(($"DELETE /v1/limits/{limit}", null));
        AdvanceTo((long)TimeSpan.FromDays(31).TotalMilliseconds);
        Assert.Empty(one.Observe());
        CompareSize(RandomRequests.Shards * RemainingBytesPerShard);

        void Send((string Request, JsonNode? Body) call)
        {
            string? json = call.Body?.ToJsonString(s_unescaped);
            history.Add($"{call.Request} {json?.Replace("xxxxxxxx", "", StringComparison.Ordinal)}");
            AssertSame([one.Send(call.Request, json)], [many.Send(call.Request, json)]);
        }

        void AdvanceTo(long elapsedMs)
        {
            history.Add($"at {elapsedMs}:");
            one.Node.AdvanceTo(VirtualNode.StartMs + elapsedMs);
            many.Node.AdvanceTo(VirtualNode.StartMs + elapsedMs);
            CompareState();
        }

        void CompareState()
        {
            AssertSame(one.Observe(), many.Observe());
            CompareSize(many.DependencyResultBytes() + (RandomRequests.Shards * PartlyUsedBytesPerShard));
        }

        void CompareSize(long toleranceBytes)
        {
            (long ofOne, long ofMany) = (one.Node.StateBytes, many.Node.StateBytes);
            Assert.True(
                Math.Abs(ofMany - ofOne - emptyDifference) <= toleranceBytes,
                $"One shard stores {ofOne} bytes and four store {ofMany}, with a tolerance of {toleranceBytes}."
            );
        }
    }

    private static void AssertSame(List<string> one, List<string> many)
    {
        if (!one.SequenceEqual(many, StringComparer.Ordinal))
            Assert.Fail(
                $"One shard:\n{string.Join('\n', one.Except(many))}\nFour shards:\n{string.Join('\n', many.Except(one))}"
            );
    }
}

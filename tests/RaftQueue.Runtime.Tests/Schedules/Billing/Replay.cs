using System.Globalization;
using RaftQueue.TestKit;

namespace RaftQueue.Runtime.Tests;

/// <summary>Runs a test with fresh seeds, or with RAFTQUEUE_SEED, and adds the command that replays a failure.</summary>
internal static class Replay
{
    public static void WithSeeds(int count, string filter, Action<int> test)
    {
        IEnumerable<int> seeds = Environment.GetEnvironmentVariable("RAFTQUEUE_SEED") is { Length: > 0 } text
            ? [int.Parse(text, CultureInfo.InvariantCulture)]
            : Enumerable.Range(Random.Shared.Next(int.MaxValue - count), count);
        foreach (int seed in seeds)
        {
            if (Record.Exception(() => test(seed)) is not { } failure)
                continue;
            Assert.Fail(
                $"Replay: RAFTQUEUE_SEED={seed} RAFTQUEUE_TEST_FACTOR={TestRuns.Times(1_000) / 1_000.0} dotnet test -c Release "
                    + $"tests/RaftQueue.Runtime.Tests --filter {filter}\n{failure}"
            );
        }
    }
}

using System.Globalization;

namespace RaftQueue.TestKit;

/// <summary>Scales the number of random cases per test: few during development, many in .ci/run.</summary>
public static class TestRuns
{
    private static readonly int s_factor = int.Parse(
        Environment.GetEnvironmentVariable("RAFTQUEUE_TEST_FACTOR") ?? "1",
        CultureInfo.InvariantCulture
    );

    /// <summary>Returns <paramref name="cases"/> multiplied by the environment variable RAFTQUEUE_TEST_FACTOR.</summary>
    public static int Times(int cases) => cases * s_factor;
}

using System.Globalization;

namespace RaftQueue.TestKit;

/// <summary>Scales the number of random cases per test: a tenth during development, all in CI, and more in a soak.</summary>
public static class TestRuns
{
    private static readonly double s_factor = double.Parse(
        Environment.GetEnvironmentVariable("RAFTQUEUE_TEST_FACTOR") ?? "0.1",
        CultureInfo.InvariantCulture
    );

    /// <summary>Returns <paramref name="cases"/> multiplied by the environment variable RAFTQUEUE_TEST_FACTOR.</summary>
    public static int Times(int cases) => (int)Math.Ceiling(cases * s_factor);
}

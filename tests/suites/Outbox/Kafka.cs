using System.Text.RegularExpressions;

namespace RaftQueue.Suites.Outbox;

/// <summary>Three mock brokers of librdkafka. Also puts the forwarder on the sandbox's path.</summary>
internal sealed partial class Kafka
{
    public Kafka(Sandbox sandbox)
    {
        sandbox.Require("kcat");
        sandbox.AddToPath(sandbox.Build("src/RaftQueue.Kafka"));
        Process = sandbox.Start($"kcat -C -b unused -X test.mock.num.brokers=3 -t unused -E");
        Sandbox.Eventually(() => Assert.Matches(Addresses, Process.Log));
    }

    public ChildProcess Process { get; }

    public string Brokers => Addresses.Match(Process.Log).Value;

    [GeneratedRegex(@"127\.0\.0\.1:\d+(?:,127\.0\.0\.1:\d+){2}", RegexOptions.None, matchTimeoutMilliseconds: 10_000)]
    private static partial Regex Addresses { get; }
}

using RaftQueue.Server.Tests.LongJobs;

namespace RaftQueue.Server.Tests.Rules;

public sealed class UniqueByWarningTests
{
    [Theory]
    [InlineData(4, "'payload':{'CustomerId':1}", true)]
    [InlineData(4, "'payload':{'region':1}", false)]
    [InlineData(5, "'payload':{'CustomerId':1}", true)]
    [InlineData(5, "'payload':'text'", true)]
    [InlineData(5, "'payloadBase64':'AQ=='", true)]
    [InlineData(5, "'payload':{'region':1}", true)]
    [InlineData(5, "'payload':{'region':1,'customerId':null}", false)]
    [InlineData(5, "'unique':{'key':'k'}", false)]
    public Task AMissingFieldIsLoggedOnceAMinute(byte version, string members, bool warns) =>
        LongJobNode.RunAsync(
            1,
            options => options with { MaxClusterVersion = version },
            node =>
            {
                node.Ok("PUT /v1/queues/syncs", "{'uniqueBy':['/region','/customerId']}");
                node.Enqueue("syncs", members);
                // Version 4 warns only of a job that it drops.
                Assert.Equal(warns && version > 4 ? 1 : 0, CountWarnings());
                for (int minute = 1; minute <= 2; minute++)
                {
                    node.Enqueue("syncs", members);
                    node.Enqueue("syncs", members);
                    Assert.Equal(warns ? minute : 0, CountWarnings());
                    long endMicroseconds = node.Node.Time.MonotonicMicroseconds + 60_000_000;
                    while (node.Node.Time.MonotonicMicroseconds < endMicroseconds)
                        node.Node.Time.Step();
                }

                int CountWarnings() =>
                    node.Node.Log.Lines.Count(line =>
                        line.Contains("queue syncs", StringComparison.Ordinal)
                        && line.Contains("(\"/region\", \"/customerId\")", StringComparison.Ordinal)
                    );
            }
        );
}

using RaftQueue.Server.Tests.LongJobs;

namespace RaftQueue.Server.Tests.Rules;

public sealed class UniqueByWarningTests
{
    [Theory]
    [InlineData("'payload':{'CustomerId':1}", true)]
    [InlineData("'payload':'text'", true)]
    [InlineData("'payloadBase64':'AQ=='", true)]
    [InlineData("'payload':{'customerId':null}", false)]
    [InlineData("'payload':{'region':1}", false)]
    [InlineData("'unique':{'key':'k'}", false)]
    public Task ADuplicateWithoutAnyPointerIsLoggedOnceAMinute(string members, bool warns) => LongJobNode.RunAsync(1, node =>
        {
            node.Ok("PUT /v1/queues/syncs", "{'uniqueBy':['/region','/customerId']}");
            node.Enqueue("syncs", members);
            Assert.Equal(0, CountWarnings());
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
        });
}

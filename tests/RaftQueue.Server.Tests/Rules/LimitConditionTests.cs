using RaftQueue.Jobs;
using RaftQueue.Server.Tests.LongJobs;

namespace RaftQueue.Server.Tests.Rules;

public sealed class LimitConditionTests
{
    private const string Put = "PUT /v1/limits/bank";

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public Task AConditionalPutKeepsAChangeThatItHasNotSeen(int shards) => LongJobNode.RunAsync(shards, node =>
        {
            Assert.Equal(412, node.SendWith(Put, "{'concurrency':1}", ("If-Match", "*")).Status);
            Assert.Equal(201, node.SendWith(Put, "{'concurrency':1}", ("If-None-Match", "*")).Status);
            Assert.Equal(412, node.SendWith(Put, "{'concurrency':2}", ("If-None-Match", "*")).Status);
            string seen = $"{WriteCondition.TagOf(new Limit(1, null, IsClusterWide: true)):x}";

            Assert.Equal(200, node.SendWith(Put, "{'concurrency':0}", ("If-Match", seen)).Status);
            Assert.Equal("version_mismatch", node.SendWith(Put, "{'concurrency':2}", ("If-Match", seen)).Code);
            Assert.Equal(0, (int)node.Send("GET /v1/limits/bank").Json["concurrency"]!);
        });
}

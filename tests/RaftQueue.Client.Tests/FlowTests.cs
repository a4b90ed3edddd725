namespace RaftQueue.Client.Tests;

public sealed class FlowTests
{
    [Fact]
    public async Task AFlowIsRead()
    {
        const string Body = """
            {"jobs":[{"id":"a","queue":"q","state":"succeeded"},
              {"id":"b","queue":"r","type":"Join","state":"dead","reason":"nacked","parent":"a","dependsOn":["a"]}],
             "truncated":true}
            """;
        using RaftQueueClient client = new FakeServers(_ => FakeServers.Json(200, Body)).Client();
        Flow flow = (await client.Administration.GetFlowAsync("a"))!;
        Assert.True(flow.Truncated);
        Assert.Empty(flow.Jobs[0].DependsOn);
        FlowJob join = flow.Jobs[1];
        Assert.Equal(("r", "Join", JobState.Dead, "nacked", "a"), (join.Queue, join.Type, join.State, join.Reason, join.Parent));
        Assert.Equal(["a"], join.DependsOn);
    }

    [Fact]
    public async Task ALeasedJobHasItsParent()
    {
        const string Body = """{"jobs":[{"id":"b","queue":"q","state":"leased","parent":"a"}]}""";
        using RaftQueueClient client = new FakeServers(_ => FakeServers.Json(200, Body)).Client();
        Assert.Equal("a", Assert.Single(await client.Leases.LeaseAsync(new LeaseRequest(["q"]))).Parent);
    }
}

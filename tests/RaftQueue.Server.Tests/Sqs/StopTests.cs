using RaftQueue.Server.Tests.Support;
using RaftQueue.Sqs.Tests.Support;

namespace RaftQueue.Sqs.Tests;

public sealed class StopTests
{
    [Fact]
    public async Task ShutdownCompletesWaitingRequests()
    {
        // The shutdown timeout (45 s) is shorter than the request's long poll (60 s). Unless the shutdown completes the request
        // early, the request is aborted and the test fails.
        var node = new TestNode(new Dictionary<string, string?> { ["RaftQueue:DrainMs"] = "45000" });
        await node.InitializeAsync();
        Task<Reply> waiting = node.Http.JsonAsync("ReceiveMessage", """{"QueueUrl":"q","WaitTimeSeconds":60}""");
        await node.Http.GetContainingAsync("/v1/leases/waiting", "\"q\"");
        Task stopped = node.Host.StopAsync("the test wants it");
        Reply reply = await waiting;
        Assert.Equal((200, "{}"), (reply.Status, reply.Text));
        await stopped;
        await node.DisposeAsync();
    }
}

using RaftQueue.Faktory.Tests.Support;
using RaftQueue.Sqs.Tests.Support;

namespace RaftQueue.Server.Tests.Overload;

/// <summary>Idle workers hold as many of the node's connections as they may.</summary>
public sealed class LongPollTests : IAsyncLifetime
{
    private const string Poll = """{"queues":["idle"],"waitMs":60000}""";

    private readonly FaktoryNode _node = new(new() { ["RaftQueue:HttpLimits:MaxConnections"] = "20" });
    private Task<Reply>[] _polls = [];

    private HttpClient Http => _node.Http;

    public async Task InitializeAsync()
    {
        await _node.InitializeAsync();
        _polls = [.. Enumerable.Range(0, 15).Select(_ => Http.PostAsync("/v1/leases", Poll))];
        await Eventually.TrueAsync(() => _node.Host.Server.LongPolls.Usage.Used == _polls.Length);
    }

    public async Task DisposeAsync()
    {
        await _node.Host.StopAsync("to end the polls");
        await Task.WhenAll(_polls);
        await _node.DisposeAsync();
    }

    [Fact]
    public async Task FurtherWaitsAreRejectedButWorkContinues()
    {
        await Http.SendAsync(HttpMethod.Put, "/v1/queues/q", """{"maxJobs":1,"onFull":"wait"}"""u8.ToArray(), "application/json");
        string result = $"/v1/jobs/{(await Http.PostAsync("/v1/queues/q/jobs", "{}")).Json["id"]}?waitMs=60000";
        AssertDenied(await Http.PostAsync("/v1/leases", Poll));
        AssertDenied(await Http.JsonAsync("ReceiveMessage", """{"QueueUrl":"idle","WaitTimeSeconds":20}"""));
        AssertDenied(await Http.PostAsync("/v1/queues/q/jobs", "{}"));
        AssertDenied(await Http.GetReplyAsync(result));
        AssertDenied(await Http.GetReplyAsync("/v1/events"));

        Reply leased = await Http.PostAsync("/v1/leases", """{"queues":["q"],"waitMs":60000}""");
        string acks = $$"""{"acks":[{"token":"{{leased.Json["jobs"]![0]!["lease"]!["token"]}}"}]}""";
        Reply finished = await Http.PostAsync("/v1/leases", $$"""{"queues":["q"],"waitMs":60000,"finish":{{acks}} }""");
        Assert.Equal(("ok", "1000"), ($"{finished.Json["results"]![0]!["status"]}", $"{finished.Json["retryAfterMs"]}"));
        Assert.Equal("succeeded", $"{(await Http.GetReplyAsync(result)).Json["state"]}");

        await Http.PostAsync("/v1/queues/idle/jobs", "{}");
        await Eventually.TrueAsync(() => _node.Host.Server.LongPolls.Usage.Used == _polls.Length - 1);
    }

    [Fact]
    public async Task AFaktoryWorkerKeepsItsConnectionWhileItHasJobs()
    {
        using FaktoryClient worker = await _node.ConnectAsync("w1");
        await worker.PushAsync("""{"jid":"busy-0001","queue":"busy","jobtype":"t","args":[]}""");
        Assert.NotNull(await worker.FetchAsync("busy"));
        Assert.Equal("+OK", await worker.RequestAsync("""ACK {"jid":"busy-0001"}"""));
        Assert.StartsWith("-ERR too many workers", await worker.RequestAsync("FETCH busy"), StringComparison.Ordinal);
    }

    private static void AssertDenied(Reply reply)
    {
        Assert.Equal(503, reply.Status);
        Assert.Contains("Too many requests are waiting", reply.Text, StringComparison.Ordinal);
    }
}

namespace RaftQueue.Server.Tests.Http;

public sealed class RequestHeaderTests(TestNode node) : IClassFixture<TestNode>
{
    [Theory]
    [InlineData("00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01", true)]
    [InlineData("01-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-00", true)]
    [InlineData("ff-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01", false)]
    [InlineData("00-00000000000000000000000000000000-b7ad6b7169203331-01", false)]
    [InlineData("00-0af7651916cd43dd8448eb211c80319c-0000000000000000-01", false)]
    [InlineData("00-0af76519-6cd43dd8448eb211c80319c-b7ad6b7169203331-01", false)]
    [InlineData("00-0AF7651916CD43DD8448EB211C80319C-b7ad6b7169203331-01", false)]
    [InlineData("00_0af7651916cd43dd8448eb211c80319c_b7ad6b7169203331_01", false)]
    [InlineData("00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-zz", false)]
    [InlineData("00-1", false)]
    public async Task OnlyAValidTraceContextReachesTheJob(string traceParent, bool isValid)
    {
        Reply enqueued = await EnqueueAsync(("traceparent", traceParent));
        Reply job = await node.Http.GetReplyAsync($"/v1/jobs/{enqueued.Json["id"]}");
        Assert.Equal(isValid ? traceParent : null, job.Json["headers"]?["traceparent"]?.GetValue<string>());
    }

    [Theory]
    [InlineData("*/*", "application/json")]
    [InlineData("Application/MsgPack", "application/msgpack")]
    [InlineData("text/html, application/msgpack; q=0.5, application/json; q=0.1", "application/msgpack")]
    [InlineData("application/json, application/msgpack", "application/json")]
    [InlineData("nonsense, application/msgpack", "application/msgpack")]
    [InlineData("nonsense", "application/json")]
    [InlineData("application/msgpack;q=0, application/json", "application/json")]
    [InlineData("text/plain;list=\"a,application/msgpack,b\"", "application/json")]
    public async Task TheResponseHasTheFirstSupportedFormatThatIsAccepted(string accept, string expected)
    {
        Reply reply = await EnqueueAsync(("Accept", accept));
        Assert.Equal((201, expected), (reply.Status, reply.Message.Content.Headers.ContentType!.MediaType));
    }

    private Task<Reply> EnqueueAsync((string, string) header) =>
        node.Http.SendAsync(HttpMethod.Post, "/v1/queues/headers/jobs", "{}"u8.ToArray(), "application/json", header);
}

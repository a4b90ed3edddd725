using System.Text.Json.Nodes;
using RaftQueue.Faktory.Tests.Support;
using RaftQueue.Server.Tests.Support;

namespace RaftQueue.Server.Tests.Fuzzing;

/// <summary>Checks that an invalid item affects only itself, and that invalid diagnostic text affects nothing.</summary>
public sealed class InvalidItemTests(FaktoryNode node) : IClassFixture<FaktoryNode>
{
    [Theory]
    [InlineData(""" "then":[{"queue":null}] """, "/then/0/queue")]
    [InlineData(""" "then":[{"queue":"q","payload":{"error":"\ud800"}}] """, "/then/0/payload/error")]
    [InlineData(""" "result":"\ud800" """, "/result")]
    public async Task TheOtherItemsTakeEffect(string fault, string pointer)
    {
        foreach (bool isCarried in (bool[])[false, true])
        {
            string acks = $$"""{"acks":[{ {{fault}},"token":"{{await LeaseAsync()}}"},{"token":"{{await LeaseAsync()}}"}]}""";
            Reply reply = isCarried
                ? await node.Http.PostAsync("/v1/leases", $$"""{"queues":["none"],"finish":{{acks}} }""")
                : await node.Http.PostAsync("/v1/leases/ack", acks);
            Assert.Equal(200, reply.Status);
            JsonArray results = reply.Json["results"]!.AsArray();
            Assert.Equal([$"invalid{pointer}", "ok"], results.Select(result => $"{result!["status"]}{result["pointer"]}"));
        }
    }

    [Theory]
    [InlineData("leases/nack", """{"nacks":[{"token":"@token","error":"@text"}]}""")]
    [InlineData("leases/release", """{"releases":[{"token":"@token","reason":"@text","delayMs":600000}]}""")]
    [InlineData("leases", """{"queues":["none"],"finish":{"nacks":[{"token":"@token","error":"@text"}]}}""")]
    [InlineData("leases/ack", """{"acks":[{"token":"@token","then":[{"queue":"q","state":"dead","error":"@text"}]}]}""")]
    [InlineData("queues/q/jobs", """{"state":"dead","error":"@text"}""")]
    [InlineData("queues/q/jobs", """{"jobs":[{"state":"dead","error":"@text"}]}""")]
    [InlineData("jobs/@id/complete", """{"error":"@text"}""")]
    public async Task ALoneSurrogateInAnErrorIsReplaced(string path, string body)
    {
        string text = $"{Guid.NewGuid():N}";
        string id = $"{(await node.Http.PostAsync("/v1/queues/q/jobs", """{"external":true}""")).Json["id"]}";
        body = new StringBuilder(body).Replace("@token", await LeaseAsync()).Replace("@text", $@"{text}\ud800").ToString();
        await node.Http.PostAsync($"/v1/{path.Replace("@id", id, StringComparison.Ordinal)}", body);
        await AssertRepairedAsync(text);
    }

    [Fact]
    public async Task InvalidUtf8InAMessagePackErrorIsReplaced()
    {
        byte[] nack = Pack.Map(("token", Pack.Text(await LeaseAsync())), ("error", Pack.RawText([.. "packed"u8, 0xff])));
        await node.Http.SendAsync(
            HttpMethod.Post,
            "/v1/leases/nack",
            Pack.Map(("nacks", Pack.Array(nack))),
            "application/msgpack"
        );
        await AssertRepairedAsync("packed");
    }

    [Fact]
    public async Task ALoneSurrogateInAFaktoryFailureIsReplaced()
    {
        using FaktoryClient client = await node.ConnectAsync("worker");
        await client.PushAsync("""{"jid":"surrogate","jobtype":"t","args":[]}""");
        await client.FetchSoonAsync("default");
        Assert.Equal("+OK", await client.RequestAsync("""FAIL {"jid":"surrogate","message":"faktory\ud800"}"""));
        await AssertRepairedAsync("faktory");
    }

    private async Task AssertRepairedAsync(string text) =>
        Assert.Contains(
            $@"{text}\uFFFD",
            (await node.Http.GetReplyAsync("/v1/jobs?limit=1000")).Json.ToJsonString(),
            StringComparison.Ordinal
        );

    private async Task<string> LeaseAsync()
    {
        string queue = $"{Guid.NewGuid():N}";
        await node.Http.PostAsync($"/v1/queues/{queue}/jobs", "{}");
        return $"{(await node.Http.PostAsync("/v1/leases", $$"""{"queues":["{{queue}}"]}""")).Json["jobs"]![0]!["lease"]!["token"]}";
    }
}

using RaftQueue.Push;

namespace RaftQueue.Cli.Tests;

public sealed class ResultTests
{
    private const string Tenant = "0b9e6f0c-52d1-4c1e-9d57-3a1f0e7c2b44";

    private static readonly PushTarget Target = new()
    {
        Url = new Uri($"http://127.0.0.1/tenants/{Tenant}/jobs?account=1234567890123456&api_key=query%2F0123456789"),
        Timeout = TimeSpan.FromSeconds(1),
        Headers = [("Authorization", "Bearer k3J/9xQ+7mZp0aBcDeFg"), ("X-Tenant-Id", Tenant)],
    };

    [Theory]
    [InlineData(@"k3J\/9xQ+7mZp0aBcDeFg")]
    [InlineData(@"k3J/9xQ\u002B7mZp0aBcDeFg")]
    [InlineData(@"query\/0123456789")]
    public void ASecretIsRedactedInItsJsonForms(string secret) =>
        Assert.Equal(["***", "***"], [Target.Redact(secret), Target.RedactResult(secret)]);

    [Fact]
    public void AResultKeepsTheIdentifiersOfTheRequest()
    {
        const string Result = $$"""{"pdf":"/{{Tenant}}/a.pdf","account":1234567890123456}""";
        Assert.Equal(Result, Target.RedactResult(Result));
    }

    [Fact]
    [Trait("Category", "Long")]
    public async Task AResultKeepsTheWordsOfThePathButNoSecret()
    {
        const string Body = """{"type":"application/json","key":"header-0123456789","url":"/invoices?key=query-0123456789"}""";
        using var endpoint = new FixedResponseServer($"HTTP/1.1 200 OK\r\nContent-Length: {Body.Length}\r\n\r\n{Body}");
        using var node = new ServedNode(1);
        await ServedNode.StartClusterAsync(node);
        string id = (await node.CommandAsync("enqueue", "mail", "{}")).Ok();
        var environment = new Dictionary<string, string>
        {
            ["RAFTQUEUE_WEBHOOK_HEADERS"] = "Authorization: Key header-0123456789\nAccept: application/json",
        };
        string url = $"{endpoint.Address}invoices?key=query-0123456789";

        Run.Result work = await Run.ToEndAsync(
            environment,
            null,
            ["work", "mail", "--once", "--url", url, "--server", node.Http]
        );

        work.Ok();
        Assert.Contains(
            """{"type":"application/json","key":"***","url":"/invoices?key=***"}""",
            (await node.CommandAsync("job", id, "--json")).Ok(),
            StringComparison.Ordinal
        );
        Assert.Contains("redacted", work.Error, StringComparison.Ordinal);
    }
}

namespace RaftQueue.Cli.Tests;

[Trait("Category", "Long")]
public sealed class ResultTests
{
    [Fact]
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

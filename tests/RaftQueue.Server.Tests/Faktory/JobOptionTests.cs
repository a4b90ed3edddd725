using System.Text.Json.Nodes;
using RaftQueue.Faktory.Tests.Support;
using RaftQueue.Server.Tests.Support;

namespace RaftQueue.Faktory.Tests;

/// <summary>Verifies that each option of a pushed job takes effect or is rejected.</summary>
public sealed class JobOptionTests(FaktoryNode node) : IClassFixture<FaktoryNode>
{
    private const string NotUnique = "-NOTUNIQUE Job not unique";

    private readonly string _queue = $"{Guid.NewGuid():N}";

    [Fact]
    public async Task AJobIsUniqueByTypeAndArgumentsUntilItSucceeds()
    {
        const string Unique = """ "custom":{"unique_for":3600} """;
        using FaktoryClient client = await node.ConnectAsync("w1");
        await client.PushAsync(Job("first", Unique));
        await client.PushAsync(Job("first", Unique)); // The retry of a push is not a duplicate.
        Assert.Equal(NotUnique, await client.RequestAsync("PUSH " + Job("waiting", Unique)));
        await client.PushAsync(Job("arguments", Unique, arguments: "[2]"));
        await client.PushAsync(Job("type", Unique, type: "other"));
        Assert.Equal(JidOf("first"), $"{(await client.FetchAsync(_queue))!["jid"]}");
        Assert.Equal(NotUnique, await client.RequestAsync("PUSH " + Job("running", Unique)));
        await client.RequestAsync($$"""ACK {"jid":"{{JidOf("first")}}"}""");
        await client.PushAsync(Job("next", Unique));
        Assert.Equal(4, (await JobsAsync()).Count);
    }

    [Fact]
    public async Task AJobCanBeUniqueUntilItStarts()
    {
        const string Unique = """ "custom":{"unique_for":3600,"unique_until":"start"} """;
        using FaktoryClient client = await node.ConnectAsync("w1");
        await client.PushAsync(Job("first", Unique));
        Assert.Equal(NotUnique, await client.RequestAsync("PUSH " + Job("waiting", Unique)));
        Assert.NotNull(await client.FetchAsync(_queue));
        await client.PushAsync(Job("running", Unique));
        Assert.Equal(2, (await JobsAsync()).Count);
    }

    [Fact]
    public async Task AWaitingJobIsNotUniqueAfterItsPeriod()
    {
        using FaktoryClient client = await node.ConnectAsync();
        await client.PushAsync(Job("first", """ "custom":{"unique_for":0.05} """));
        const string Unique = """ "custom":{"unique_for":1000000000} """;
        int pushes = 0;
        await Eventually.TrueAsync(async () => await client.RequestAsync("PUSH " + Job($"late-{pushes++}", Unique)) == "+OK");
        Assert.Equal(NotUnique, await client.RequestAsync("PUSH " + Job("third", Unique)));
        Assert.Equal(2, (await JobsAsync()).Count);
    }

    [Fact]
    public async Task ThePeriodOfAScheduledJobStartsWhenItIsDue()
    {
        const string Unique = """ "at":"2198-01-01T00:00:00Z","custom":{"unique_for":0.001} """;
        using FaktoryClient client = await node.ConnectAsync();
        await client.PushAsync(Job("first", Unique));
        for (int i = 0; i < 5; i++)
            Assert.Equal(NotUnique, await client.RequestAsync("PUSH " + Job($"second-{i}", Unique)));
    }

    [Fact]
    public async Task ABatchReportsOnlyItsDuplicates()
    {
        const string Unique = """ "custom":{"unique_for":3600} """;
        using FaktoryClient client = await node.ConnectAsync();
        string batch = $"PUSHB [{Job("first", Unique)},{Job("second", Unique)},{Job("other", Unique, arguments: "[2]")}]";
        string expected = $$"""{"{{JidOf("second")}}":"{{NotUnique[1..]}}"}""";
        Assert.Equal((expected, expected), (await client.RequestAsync(batch), await client.RequestAsync(batch)));
        Assert.Equal(2, (await JobsAsync()).Count);
    }

    [Theory]
    [InlineData("")]
    [InlineData(""" "at":"2019-01-01T00:00:00Z", """)]
    public async Task AnExpiredJobIsNotFetched(string due)
    {
        using FaktoryClient client = await node.ConnectAsync("w1");
        await client.PushAsync(Job("expired", due + """ "custom":{"expires_at":"2020-01-01T00:00:00.123456789Z"} """));
        await Eventually.TrueAsync(async () => $"{(await JobsAsync())[0]!["reason"]}" == "expired");
        await client.PushAsync(Job("valid", due + $$""" "custom":{"expires_at":"{{DateTime.UtcNow.AddDays(1):O}}"} """));
        Assert.Equal(JidOf("valid"), $"{(await client.FetchSoonAsync(_queue))["jid"]}");
    }

    /// <summary>The job store ends an expiry at the first failure. A job that never had one imitates such a retry.</summary>
    [Fact]
    public async Task AJobThatExpiresBeforeItsRetryIsNotFetched()
    {
        string fields = """{"jid":"retried-1","custom":{"expires_at":"2020-01-01T00:00:00Z"}}""";
        var retried = new JsonObject
        {
            ["headers"] = new JsonObject { ["faktory.job"] = fields },
            ["priority"] = 9,
        };
        await node.Http.PostAsync($"/v1/queues/{_queue}/jobs", retried.ToJsonString());
        using FaktoryClient client = await node.ConnectAsync("w1");
        await client.PushAsync(Job("valid", """ "retry":1 """));
        Assert.Equal(JidOf("valid"), $"{(await client.FetchSoonAsync(_queue))["jid"]}");
        Assert.Equal("dead", $"{(await JobsAsync())[0]!["state"]}");
    }

    [Theory]
    [InlineData("unique_for", """ "custom":{"unique_for":"600"} """)]
    [InlineData("unique_for", """ "custom":{"unique_for":-1} """)]
    [InlineData("unique_until", """ "custom":{"unique_for":600,"unique_until":"end"} """)]
    [InlineData("expires_at", """ "custom":{"expires_at":1800000000} """)]
    [InlineData("expires_at", """ "custom":{"expires_at":"2198-01-01T00:00:00"} """)]
    [InlineData("bid", """ "custom":{"bid":"b-123"} """)]
    [InlineData("track", """ "custom":{"track":1} """)]
    [InlineData("at", """ "at":7000000000 """)]
    [InlineData("queue", """ "queue":["mail"] """)]
    [InlineData("priority", """ "priority":10 """)]
    public async Task AnOptionThatCannotTakeEffectIsRejected(string name, string fields)
    {
        using FaktoryClient client = await node.ConnectAsync();
        Assert.Matches($@"^-ERR .*\b{name}\b", await client.RequestAsync("PUSH " + Job("invalid", fields)));
    }

    [Theory]
    [InlineData("\"mail\"")]
    [InlineData("""{"jobtype":["mail"]}""")]
    [InlineData("""{"jids":"12345678"}""")]
    [InlineData("""{"queue":"mail"}""")]
    public async Task AFilterThatIsNotUnderstoodDoesNotSelectEveryJob(string filter)
    {
        using FaktoryClient client = await node.ConnectAsync();
        string? response = await client.RequestAsync($$"""MUTATE {"cmd":"discard","target":"dead","filter":{{filter}}}""");
        Assert.StartsWith("-ERR ", response, StringComparison.Ordinal);
    }

    [Fact]
    public async Task AWorkerIdMustBeAString()
    {
        using FaktoryClient client = await FaktoryClient.DialAsync(node.Address);
        Assert.Equal("-ERR wid must be a string", await client.RequestAsync("""HELLO {"v":2,"wid":7}"""));
    }

    private string JidOf(string name) => $"{_queue}-{name}";

    private string Job(string name, string fields, string type = "t", string arguments = "[1]") =>
        $$"""{"jid":"{{JidOf(name)}}","queue":"{{_queue}}","jobtype":"{{type}}","args":{{arguments}},{{fields}}}""";

    private async Task<JsonArray> JobsAsync() =>
        (await node.Http.GetReplyAsync($"/v1/jobs?queue={_queue}")).Json["jobs"]!.AsArray();
}

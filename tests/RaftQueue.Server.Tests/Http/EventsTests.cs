using System.Text.Json.Nodes;
using RaftQueue.Server.Tests.OpenApi;
using RaftQueue.Server.Tests.Support;

namespace RaftQueue.Server.Tests.Http;

/// <summary>Tests <c>GET /v1/events</c> by reading the stream line by line.</summary>
public sealed class EventsTests(TestNode node) : IClassFixture<TestNode>
{
    [Fact]
    public async Task EveryStateChangeProducesAnEvent()
    {
        using Stream events = await OpenAsync("?queue=watched", null);
        using var reader = new StreamReader(events);
        // The stream starts with a server-sent events comment line, before any event.
        Assert.StartsWith(":", await reader.ReadLineAsync(), StringComparison.Ordinal);
        await node.Http.PostAsync("/v1/queues/other/jobs", "{}");
        string id = (await node.Http.PostAsync("/v1/queues/watched/jobs", "{}")).Json["id"]!.GetValue<string>();
        Reply lease = await node.Http.PostAsync("/v1/leases", """{"queues":["watched"]}""");
        string token = lease.Json["jobs"]![0]!["lease"]!["token"]!.GetValue<string>();
        await node.Http.PostAsync("/v1/leases/ack", $$"""{"acks":[{"token":"{{token}}"}]}""");

        (string Id, string? Type, JsonNode Data)[] received =
        [
            await NextAsync(reader),
            await NextAsync(reader),
            await NextAsync(reader),
        ];
        Assert.All(received, one =>
            Assert.Equal(
                (null, id, "watched"),
                (one.Type, one.Data["job"]!.GetValue<string>(), one.Data["queue"]!.GetValue<string>())
            )
        );
        Assert.Equal([null, "ready", "leased"], received.Select(one => one.Data["from"]?.GetValue<string>()));
        Assert.Equal(["ready", "leased", "succeeded"], received.Select(one => one.Data["to"]?.GetValue<string>()));
        Assert.Matches("^[0-9-]{10}T[0-9:]{8}\\.[0-9]{3}Z$", received[0].Data["at"]!.GetValue<string>());

        using Stream again = await OpenAsync("?queue=watched", received[0].Id);
        using var rest = new StreamReader(again);
        foreach ((string eventId, _, JsonNode data) in received[1..])
        {
            (string Id, string? Type, JsonNode Data) repeated = await NextAsync(rest);
            Assert.Equal((eventId, data.ToJsonString()), (repeated.Id, repeated.Data.ToJsonString()));
        }
    }

    /// <summary>
    /// The event stream must start by sending its current position, so that a client that disconnects before the first event can
    /// resume without missing any.
    /// </summary>
    [Fact]
    public async Task TheStreamStartsWithItsCurrentPosition()
    {
        string? id = null;
        using (Stream events = await OpenAsync("?queue=quiet", null))
        {
            using var reader = new StreamReader(events);
            while (await reader.ReadLineAsync() is { Length: > 0 } line)
                id = line.StartsWith("id: ", StringComparison.Ordinal) ? line[4..] : id;
        }

        await node.Http.PostAsync("/v1/queues/quiet/jobs", "{}");
        using var rest = new StreamReader(await OpenAsync("?queue=quiet", id));
        Assert.Equal("quiet", (await NextAsync(rest)).Data["queue"]!.GetValue<string>());
    }

    [Fact]
    public async Task AnIdOfAnotherLogIsAGap()
    {
        using var reader = new StreamReader(await OpenAsync("?queue=restored", "900000000.3"));
        Assert.Equal("gap", (await NextAsync(reader)).Type);
        await node.Http.PostAsync("/v1/queues/restored/jobs", "{}");
        Assert.Equal("restored", (await NextAsync(reader)).Data["queue"]!.GetValue<string>());
    }

    [Fact]
    public async Task TheStreamResumesAfterTheGivenId()
    {
        using Stream events = await OpenAsync("", "0");
        using var reader = new StreamReader(events);
        await node.Http.PostAsync("/v1/queues/any/jobs", "{}");
        Assert.NotNull((await NextAsync(reader)).Data["job"]); // this node retains all events since its first log entry

        Reply invalid = await node.Http.SendAsync(HttpMethod.Get, "/v1/events", null, null, ("Last-Event-ID", "yesterday"));
        Assert.Equal((400, "invalid_request"), (invalid.Status, invalid.Code));
        Assert.Equal(400, (await node.Http.GetReplyAsync("/v1/events?queue=a%20b")).Status);
    }

    private async Task<Stream> OpenAsync(string query, string? after)
    {
        using var request = new HttpRequestMessage(HttpMethod.Get, "/v1/events" + query);
        if (after is not null)
            request.Headers.Add("Last-Event-ID", after);
        HttpResponseMessage reply = await node.Http.SendAsync(request, HttpCompletionOption.ResponseHeadersRead);
        Assert.Equal("text/event-stream", reply.Content.Headers.ContentType?.MediaType);
        return await reply.Content.ReadAsStreamAsync();
    }

    private static async Task<(string Id, string? Type, JsonNode Data)> NextAsync(StreamReader reader)
    {
        string id = "";
        string? type = null;
        while (await reader.ReadLineAsync() is { } line)
        {
            if (line.StartsWith("id: ", StringComparison.Ordinal))
                id = line[4..];
            if (line.StartsWith("event: ", StringComparison.Ordinal))
                type = line[7..];
            if (!line.StartsWith("data: ", StringComparison.Ordinal))
                continue;
            if (type != "gap")
                Assert.Empty(OpenApiContract.CheckSchema("JobEvent", Encoding.UTF8.GetBytes(line[6..])));
            return (id, type, JsonNode.Parse(line[6..])!);
        }

        throw new EndOfStreamException();
    }
}

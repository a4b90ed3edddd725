using System.Text.Json.Nodes;
using RaftQueue.Server.Tests.Support;
using RaftQueue.Sqs.Tests.Support;

namespace RaftQueue.Sqs.Tests;

/// <summary>Checks that a node at its connection limit lets clients finish work but rejects new work.</summary>
public sealed class AdmissionTests : IAsyncLifetime
{
    private const int MaxConnections = 4;

    private readonly TestNode _node = new(
        new Dictionary<string, string?>
        {
            ["RaftQueue:HttpLimits:MaxConnections"] = $"{MaxConnections}",
            ["RaftQueue:DrainMs"] = "45000",
            ["RaftQueue:HttpLimits:BodyGraceMs"] = "600000",
        }
    );

    public async Task InitializeAsync()
    {
        await _node.InitializeAsync();
        _node.Http.DefaultRequestHeaders.ConnectionClose = true; // use a new connection for each request
    }

    public Task DisposeAsync() => _node.DisposeAsync();

    [Fact]
    public async Task DeletesAreServedWhenSendsAreNot()
    {
        HttpClient http = _node.Http;
        var handles = new List<string>();
        for (int i = 0; i < 3; i++)
        {
            await http.SendTextAsync("begun", "m");
            JsonNode message = (await http.ReceiveAsync("begun"))!;
            handles.Add(message["ReceiptHandle"]!.GetValue<string>());
        }

        // The last request can still be counted after its response has arrived, and must not be mistaken for a poll.
        await Eventually.TrueAsync(() => _node.Host.RequestsInFlight == 0 && _node.Host.Connections.Count == 0);
        using RawConnection upload = await RawConnection.BeginUploadAsync(_node.Host.Address);
        Task<Reply>[] polls =
        [
            .. Enumerable
                .Range(0, MaxConnections - 1)
                .Select(_ => http.JsonAsync("ReceiveMessage", """{"QueueUrl":"awaited","WaitTimeSeconds":55}""")),
        ];
        await Eventually.TrueAsync(() =>
            _node.Host.RequestsInFlight == MaxConnections && _node.Host.Connections.Count == MaxConnections
        );
        Reply sent = await http.JsonAsync("SendMessage", """{"QueueUrl":"q","MessageBody":"m"}""");
        Assert.Equal((503, "com.amazonaws.sqs#ServiceUnavailable"), (sent.Status, sent.Json["__type"]!.GetValue<string>()));
        Reply inForm = await http.FormAsync("Action=SendMessage&QueueUrl=q&MessageBody=m");
        Assert.Equal((503, "ServiceUnavailable"), (inForm.Status, inForm.Xml("Code")));

        Assert.Equal(
            200,
            (await http.JsonAsync("DeleteMessage", $$"""{"QueueUrl":"begun","ReceiptHandle":"{{handles[0]}}"}""")).Status
        );
        string delete = $"Action=DeleteMessage&QueueUrl=begun&ReceiptHandle={handles[1]}";
        // The server parses a large form only after admitting the request, so it cannot recognize this one as a delete. At its
        // connection limit, it therefore rejects the request as new work.
        Assert.Equal(503, (await http.FormAsync($"{delete}&Long={new string('x', 16 * 1024)}")).Status);
        Assert.Equal(200, (await http.FormAsync(delete)).Status);
        Assert.Equal(
            200,
            (
                await http.JsonAsync(
                    "ChangeMessageVisibility",
                    $$"""{"QueueUrl":"begun","ReceiptHandle":"{{handles[2]}}","VisibilityTimeout":60{{new string(' ', 16 * 1024)}}}"""
                )
            ).Status
        );
        Assert.All(polls, poll => Assert.False(poll.IsCompleted));
        upload.EndSending();
        await _node.Host.StopAsync("to end the polls");
        Assert.All(await Task.WhenAll(polls), poll => Assert.Equal(200, poll.Status));
    }
}

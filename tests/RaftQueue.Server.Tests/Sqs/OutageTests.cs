using System.Diagnostics;
using RaftQueue.Server.Tests.Support;
using RaftQueue.Sqs.Tests.Support;

namespace RaftQueue.Sqs.Tests;

/// <summary>SQS clients give up quickly when they are rejected, so the server holds their requests during an outage.</summary>
public sealed class OutageTests
{
    [Fact]
    [Trait("Category", "Long")]
    public async Task AListingSucceedsIfTheLeaderIsLostWhileItMakesQueuesPermanent()
    {
        await using var nodes = new PairOfNodes();
        await nodes.StartAsync(1);
        await nodes.StartAsync(2);
        HttpClient http = nodes.Http;
        await http.CreateQueueAsync("is-permanent");
        // The listing needs many rounds of replication for this many implicit queues.
        foreach (int[] chunk in Enumerable.Range(0, 2000).Chunk(100))
            await Task.WhenAll(chunk.Select(i => http.PostAsync($"/v1/queues/implicit-{i:D4}/jobs", "{}")));

        Task<Reply> listing = http.JsonAsync("ListQueues", """{"QueueNamePrefix":"i"}""");
        while (!listing.IsCompleted && !await IsPermanentAsync("implicit-0000"))
            await Task.Yield();
        await nodes.StopAsync(2);
        Reply listed = await listing;
        Assert.True(listed.Status == 200, listed.Text);
        string[] names = [.. listed.Json["QueueUrls"]!.AsArray().Select(url => url!.ToString().Split('/')[^1])];
        Assert.Contains("is-permanent", names);
        foreach (string name in names.TakeLast(2))
            Assert.True(await IsPermanentAsync(name), name);

        async Task<bool> IsPermanentAsync(string queue) =>
            (await http.GetReplyAsync($"/v1/queues/{queue}?consistency=stale")).Json["settings"]!.AsObject().Count > 0;
    }

    /// <summary>
    /// This test is slow because it first waits out the 20 seconds for which a leaderless node holds requests. It then restores
    /// the second node, and a leader must be elected within another 20 seconds.
    /// </summary>
    [Fact]
    [Trait("Category", "Long")]
    public async Task WithoutALeaderRequestsWait()
    {
        await using var nodes = new PairOfNodes();
        await nodes.StartAsync(1);
        await nodes.StartAsync(2);
        HttpClient http = nodes.Http;
        Assert.Equal(200, (await http.JsonAsync("CreateQueue", "{\"QueueName\":\"before\"}")).Status);
        await nodes.StopAsync(2);
        Task<Reply> rejected = http.JsonAsync("SendMessage", """{"QueueUrl":"early","MessageBody":"it may still be sent"}""");
        Task<Reply> inForm = http.FormAsync("Action=DeleteMessage&QueueUrl=q&ReceiptHandle=0000000000000g000000000001.1");
        Task<Reply> unconfirmed = http.JsonAsync("GetQueueUrl", """{"QueueName":"q"}""");

        // These actions succeed without a leader, because they are served from the node's local state.
        Assert.Contains("/before", (await http.JsonAsync("ListQueues", "{}")).Text, StringComparison.Ordinal);
        Assert.Equal(200, (await http.JsonAsync("GetQueueUrl", """{"QueueName":"before"}""")).Status);
        Assert.Equal(
            200,
            (await http.JsonAsync("GetQueueAttributes", """{"QueueUrl":"before","AttributeNames":["All"]}""")).Status
        );
        Assert.Equal("0", await http.AttributeAsync("q", "ApproximateNumberOfMessages"));

        // A receive returns no messages, but only after a delay, so that the client does not poll in a tight loop.
        var time = Stopwatch.StartNew();
        Reply received = await http.JsonAsync("ReceiveMessage", """{"QueueUrl":"q","WaitTimeSeconds":1}""");
        Assert.Equal((200, "{}"), (received.Status, received.Text));
        Assert.True(time.ElapsedMilliseconds >= 500);
        Assert.False(rejected.IsCompleted);

        Reply late = await rejected;
        Assert.Equal(
            (503, "com.amazonaws.sqs#ServiceUnavailable", "1", "1000"),
            (late.Status, late.Json["__type"]!.GetValue<string>(), late.Header("Retry-After"), late.Header("x-amz-retry-after"))
        );
        Assert.Equal(
            (503, "Receiver", "ServiceUnavailable"),
            ((await inForm).Status, (await inForm).Xml("Type"), (await inForm).Xml("Code"))
        );
        // Only a leader can confirm that a queue does not exist.
        Assert.Equal("ServiceUnavailable", await unconfirmed.ErrorAsync());

        Task<Reply>[] held =
        [
            http.JsonAsync("CreateQueue", """{"QueueName":"made"}"""),
            http.JsonAsync("SendMessage", """{"QueueUrl":"before","MessageBody":"in time"}"""),
            http.JsonAsync("DeleteMessage", """{"QueueUrl":"q","ReceiptHandle":"0000000000000g000000000001.1"}"""),
            http.JsonAsync("ReceiveMessage", """{"QueueUrl":"other","WaitTimeSeconds":15}"""),
        ];
        await Task.Delay(4000);
        Assert.All(held, request => Assert.False(request.IsCompleted));
        await nodes.StartAsync(2);
        Assert.Equal([200, 200, 200, 200], (await Task.WhenAll(held)).Select(reply => reply.Status));
        Assert.Equal("in time", (await http.ReceiveAsync("before", ""","WaitTimeSeconds":5"""))!["Body"]!.GetValue<string>());
    }
}

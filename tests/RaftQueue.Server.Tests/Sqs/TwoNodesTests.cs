using RaftQueue.Server.Tests.Support;
using RaftQueue.Sqs.Tests.Support;

namespace RaftQueue.Sqs.Tests;

public sealed class TwoNodesTests
{
    /// <summary>
    /// Behind a load balancer, the next request may reach a node that has not yet applied the creation or deletion of a queue.
    /// </summary>
    [Fact]
    [Trait("Category", "Long")]
    public async Task ANewQueueIsImmediatelyUsableOnAllNodes()
    {
        await using var nodes = new PairOfNodes();
        await nodes.StartAsync(1);
        await nodes.StartAsync(2);
        using var first = new HttpClient { BaseAddress = nodes.AddressOf(1) };
        using var second = new HttpClient { BaseAddress = nodes.AddressOf(2) };
        for (int i = 0; i < 20; i++)
        {
            (HttpClient creator, HttpClient sender) = i % 2 == 0 ? (first, second) : (second, first);
            Assert.Equal(
                200,
                (
                    await creator.JsonAsync(
                        "CreateQueue",
                        $$"""{"QueueName":"made-{{i}}.fifo","Attributes":{"FifoQueue":"true","ContentBasedDeduplication":"true"} }"""
                    )
                ).Status
            );
            Reply sent = await sender.JsonAsync(
                "SendMessage",
                $$"""{"QueueUrl":"made-{{i}}.fifo","MessageBody":"m","MessageGroupId":"g"}"""
            );
            Assert.True(sent.Status == 200, sent.Text);
            await creator.CreateQueueAsync("deleted");
            await sender.CallAsync("GetQueueUrl", new { QueueName = "deleted" });
            await creator.CallAsync("DeleteQueue", new { QueueUrl = "deleted" });
            Task<Reply> late = sender.CallAsync("SendMessage", new { QueueUrl = "deleted", MessageBody = "m" });
            Assert.Equal("QueueDoesNotExist", await late.ErrorAsync());

            await creator.CreateQueueAsync($"found-{i}");
            Assert.Null(await sender.CallAsync("GetQueueUrl", new { QueueName = $"found-{i}" }).ErrorAsync());
            await creator.CreateQueueAsync($"listed-{i}");
            Assert.Contains($"/listed-{i}\"", (await sender.JsonAsync("ListQueues", "{}")).Text, StringComparison.Ordinal);
            string source = QueueCalls.ArnOf($"found-{i}");
            await creator.CallAsync(
                "StartMessageMoveTask",
                new { SourceArn = source, DestinationArn = QueueCalls.ArnOf($"listed-{i}") }
            );
            Assert.Single(
                (await sender.CallAsync("ListMessageMoveTasks", new { SourceArn = source })).Json["Results"]!.AsArray()
            );
        }
    }
}

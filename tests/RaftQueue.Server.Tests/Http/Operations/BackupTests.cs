using RaftQueue.Runtime;
using RaftQueue.Server.Tests.Support;

namespace RaftQueue.Server.Tests.Http;

/// <summary>Tests <c>GET /v1/cluster/backup</c> and <c>POST /v1/cluster/checkpoint</c>.</summary>
public sealed class BackupTests(TestNode node) : IClassFixture<TestNode>
{
    [Fact]
    [Trait("Category", "Long")]
    public async Task ABackupContainsEarlierAcknowledgedWrites()
    {
        await node.Http.PostAsync("/v1/queues/saved/jobs", """{"payload":"to be found in the backup"}""");
        Reply reply = await node.Http.GetReplyAsync("/v1/cluster/backup");
        Assert.Equal((200, "application/octet-stream"), (reply.Status, reply.Message.Content.Headers.ContentType!.MediaType));
        using var backup = new BackupFile(new MemoryStream(reply.Body), "backup");
        Assert.Equal(node.Host.Node.Status().Shards.Count, backup.Shards);
        Assert.Contains("to be found in the backup", reply.Text, StringComparison.Ordinal);
        Assert.Equal(400, (await node.Http.GetReplyAsync("/v1/cluster/backup?shard=0")).Status);
    }

    [Fact]
    public async Task ACheckpointRequestReturnsOnceTheCheckpointIsWritten()
    {
        await node.Http.PostAsync("/v1/queues/saved/jobs", """{"payload":1}""");
        Reply reply = await node.Http.SendAsync(HttpMethod.Post, "/v1/cluster/checkpoint", null, null);
        Assert.Equal((200, "{}"), (reply.Status, reply.Text));
        string[] written = [.. node.Host.Node.Status().Shards.Select(shard => $"{shard.Id}:{shard.Checkpoint.Index}")];
        Assert.Equal(string.Join(',', written), reply.Header("RaftQueue-Index"));
        Assert.Equal(400, (await node.Http.PostAsync("/v1/cluster/checkpoint", """{"shard":0}""")).Status);
    }
}

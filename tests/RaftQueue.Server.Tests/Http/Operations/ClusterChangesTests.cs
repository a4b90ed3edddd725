using System.Text.Json.Nodes;
using RaftQueue.Primitives;
using RaftQueue.Server.Tests.Support;

namespace RaftQueue.Server.Tests.Http;

/// <summary>Tests leadership and membership changes on a single-node cluster.</summary>
public sealed class ClusterChangesTests(TestNode node) : IClassFixture<TestNode>
{
    [Fact]
    public async Task ANewClusterHasTheNewestVersionAndAnUpgradeChangesNothing()
    {
        Reply upgrade = await node.Http.PostAsync("/v1/cluster/upgrade", "{}");
        Assert.Equal((200, $$"""{"clusterVersion":{{ClusterVersions.Newest}}}"""), (upgrade.Status, upgrade.Text));
        JsonNode cluster = (await node.Http.GetReplyAsync("/v1/cluster")).Json;
        JsonNode member = cluster["shards"]![0]!["members"]![0]!;
        Assert.Equal(ClusterVersions.Newest, (int)cluster["clusterVersion"]!);
        Assert.Equal(ClusterVersions.Newest, (int)member["maxClusterVersion"]!);
        Assert.Equal(Release.Version, (string?)member["version"]);
        Assert.Equal(["/to"], (await node.Http.PostAsync("/v1/cluster/upgrade", """{"to":1}""")).Pointers);
    }

    [Theory]
    [InlineData("""{"to":1}""", 200, null)]
    [InlineData("""{"to":1,"shard":0}""", 200, null)]
    [InlineData("""{"to":2}""", 400, "/to")]
    [InlineData("""{"to":0}""", 400, "/to")]
    [InlineData("""{}""", 400, "/to")]
    [InlineData("""{"to":1,"shard":1}""", 400, "/shard")]
    [InlineData("""{"to":1,"node":1}""", 400, "/node")]
    public async Task ALeadershipTransferRequiresAValidMemberAndShard(string body, int status, string? pointer)
    {
        Reply reply = await node.Http.PostAsync("/v1/cluster/leader", body);
        Assert.Equal(status, reply.Status);
        if (pointer is null)
            Assert.Equal("""{"shards":[{"id":0,"leader":1}]}""", reply.Text);
        else
            Assert.Equal([pointer], reply.Pointers);
    }

    [Theory]
    [InlineData("""{}""", "/id", "/peer", "/http")]
    [InlineData("""{"id":2,"peer":"node2","http":"http://node2:80"}""", "/peer")]
    [InlineData("""{"id":2,"peer":"node2:90","http":"node2:80"}""", "/http")]
    [InlineData("""{"id":-2,"peer":"node2:90","http":"http://node2:80","join":true}""", "/id", "/join")]
    public async Task ANewMemberHasAnIdAndAddresses(string body, params string[] pointers)
    {
        Reply reply = await node.Http.PostAsync("/v1/cluster/members", body);
        Assert.Equal(400, reply.Status);
        Assert.Equal(pointers, reply.Pointers);
    }

    [Theory]
    [InlineData("1", 409, "wrong_state", "the only voter")]
    [InlineData("7", 404, "not_found", "The members are 1")]
    [InlineData("x", 404, "not_found", "The members are 1")]
    public async Task RemovingTheLastVoterOrAnUnknownMemberIsRejected(string id, int status, string code, string expected)
    {
        Reply reply = await node.Http.SendAsync(HttpMethod.Delete, $"/v1/cluster/members/{id}", null, null);
        Assert.Equal((status, code), (reply.Status, reply.Code));
        Assert.Contains(expected, reply.Json["detail"]!.GetValue<string>(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task ANodeIsAddedAsALearnerAndRemovedAgain()
    {
        const string body = """{"id":4,"peer":"127.0.0.1:1","http":"http://127.0.0.1:2"}""";
        for (int i = 0; i < 2; i++)
        {
            Reply added = await node.Http.PostAsync("/v1/cluster/members", body);
            Assert.Equal((202, body), (added.Status, added.Text));
        }

        Reply taken = await node.Http.PostAsync(
            "/v1/cluster/members",
            """{"id":5,"peer":"127.0.0.1:1","http":"http://127.0.0.1:3"}"""
        );
        Assert.Equal((409, "wrong_state"), (taken.Status, taken.Code));
        Assert.Contains(
            "learner",
            (await node.Http.PostAsync("/v1/cluster/leader", """{"to":4}""")).Json["detail"]!.GetValue<string>(),
            StringComparison.Ordinal
        );
        Reply removed = await node.Http.SendAsync(HttpMethod.Delete, "/v1/cluster/members/4", null, null);
        Assert.Equal((202, """{"id":4}"""), (removed.Status, removed.Text));
    }
}

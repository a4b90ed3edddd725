using System.Text;
using RaftQueue.Checkers.Model;
using RaftQueue.Jobs;
using RaftQueue.Primitives;
using RaftQueue.Simulation;

namespace RaftQueue.Runtime.Tests;

/// <summary>An empty lease response bypasses the log, so the leader must not send one for a revoked access token.</summary>
public sealed class RevokedTokenTests : IDisposable
{
    private const int Shards = 2;

    private readonly SimulatedCluster _cluster = new(3, Shards, seed: 51);

    public RevokedTokenTests()
    {
        _cluster.StartAll();
        _cluster.RunUntil(() => _cluster.Nodes.TrueForAll(node => node.Node!.IsReady), "all nodes are ready");
    }

    public void Dispose() => _cluster.Dispose();

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    public void ALeaseOfAnEmptyQueueIsRejectedOnEveryNode(int shard)
    {
        (PlainCaller revoked, PlainCaller kept) = (Create("revoked"), Create("kept"));
        Revoke("revoked");
        foreach (SimulatedNode node in _cluster.Nodes)
        {
            Assert.Equal(ResultCode.Unauthorized, CodeOf(Lease(node, shard, revoked, waitMs: 0)));
            Assert.Equal(ResultCode.Empty, CodeOf(Lease(node, shard, kept, waitMs: 0)));
        }
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    public void AWaitDuringWhichTheTokenIsRevokedEndsWithARejection(int shard)
    {
        PlainCaller caller = Create("revoked");
        List<Task<CommandOutcome>> waiting = _cluster.Nodes.ConvertAll(node => Lease(node, shard, caller, waitMs: 60_000));
        _cluster.RunFor(100);
        Assert.DoesNotContain(waiting, lease => lease.IsCompleted);
        Revoke("revoked");
        _cluster.RunUntil(() => waiting.TrueForAll(lease => lease.IsCompleted), "the waits end early", ms: 1_000);
        Assert.All(waiting, lease => Assert.Equal(ResultCode.Unauthorized, CodeOf(lease)));
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    public void AJobGoesToTheFirstWaiterWhoseTokenIsValid(int shard)
    {
        (PlainCaller revoked, PlainCaller kept) = (Create("revoked"), Create("kept"));
        var waiting = new List<Task<CommandOutcome>>();
        foreach (PlainCaller caller in new[] { revoked, revoked, kept, kept })
        {
            waiting.Add(Lease(_cluster.Nodes[waiting.Count % 3], shard, caller, waitMs: 60_000));
            _cluster.RunFor(20);
        }

        Revoke("revoked");
        _cluster.Enqueue(_cluster[1], QueueOf(shard), "1");
        _cluster.RunUntil(() => waiting[..3].TrueForAll(lease => lease.IsCompleted), "the job is leased", ms: 1_000);
        Assert.Equal([ResultCode.Unauthorized, ResultCode.Unauthorized, ResultCode.Ok], waiting[..3].Select(CodeOf));
        Assert.False(waiting[3].IsCompleted);
    }

    private static string QueueOf(int shard) =>
        Enumerable
            .Range(0, 100)
            .Select(i => $"work{i}")
            .First(name => QueueName.ShardOf(Encoding.UTF8.GetBytes(name), Shards).Value == shard);

    private static Task<CommandOutcome> Lease(SimulatedNode node, int shard, PlainCaller caller, long waitMs)
    {
        byte[] body = caller.AddTo(TestCommands.Lease([QueueOf(shard)]));
        return node.Node!.LeaseAsync([new LeaseSegment(new ShardId((ushort)shard), body)], waitMs, default).AsTask();
    }

    private ResultCode CodeOf(Task<CommandOutcome> request)
    {
        CommandOutcome outcome = _cluster.Await(new ValueTask<CommandOutcome>(request), "a response");
        Assert.Equal(OutcomeKind.Applied, outcome.Kind);
        return outcome.Code;
    }

    private void Submit(ushort shard, CommandType type, byte[] body) =>
        Assert.Equal(ResultCode.Ok, CodeOf(_cluster[1].Node!.SubmitAsync(new ShardId(shard), type, body).AsTask()));

    private PlainCaller Create(string name)
    {
        Submit(0, CommandType.CreateToken, TokenCommands.Create(name));
        return new PlainCaller(_cluster[1].Node!.AccessTokens.Tokens[^1].Id);
    }

    private void Revoke(string name)
    {
        Submit(0, CommandType.DeleteToken, TokenCommands.Delete(name, SecretChoice.All));
        Submit(1, CommandType.ValidTokens, TokenCommands.ValidOn(_cluster[1].Node!));
    }
}

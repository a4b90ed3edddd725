using RaftQueue.Checkers.Model;
using RaftQueue.Jobs.Tests.Support;

namespace RaftQueue.Jobs.Tests.Capacity;

/// <summary>Tests that the commands with which an operator frees capacity work while a table is full.</summary>
public sealed class RemedyTests : IDisposable
{
    private readonly Shard _shard = new();

    public void Dispose() => _shard.Dispose();

    [Fact]
    public void TheOperationThatFinishedFirstMakesWayForANewOne()
    {
        _shard.Run(CommandType.Settings, Bodies.Settings(new ReplicatedSettings { MaxOperations = 2 }));
        _shard.Run(CommandType.Pause, Bodies.Operation("q"));
        List<OperationId> purges = [];
        for (int i = 0; i < 5; i++)
        {
            Assert.Equal(ResultCode.Ok, _shard.RunAs(null, CommandType.Purge, Bodies.Operation("q")));
            purges.Add(ResultText.OperationOf(CommandType.Purge, _shard.Replica.Results()[0])!.Value);
            _shard.Replica.Reopen();
        }

        Assert.Equal([false, false, false, true, true], purges.Select(id => _shard.Replica.Operation(id) is not null));
        Assert.Equal(ResultCode.Ok, _shard.RunAs(null, CommandType.DeleteQueue, Bodies.DeleteQueue("q", force: false)));
    }

    [Theory]
    [InlineData(CommandType.Pause)]
    [InlineData(CommandType.Resume)]
    [InlineData(CommandType.Purge)]
    public void AFullTableOfIdempotencyKeysDoesNotBlock(CommandType remedy)
    {
        _shard.Enqueue("q", new PlainJob());
        _shard.Run(CommandType.Settings, Bodies.Settings(new ReplicatedSettings { MaxIdempotencyKeys = 0 }));
        Assert.Equal(ResultCode.Ok, _shard.RunAs(null, remedy, Bodies.Operation("q", (1, 1))));
    }
}

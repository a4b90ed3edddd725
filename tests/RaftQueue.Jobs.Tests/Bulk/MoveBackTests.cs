using RaftQueue.Checkers.Model;
using RaftQueue.Jobs.Tests.Support;

namespace RaftQueue.Jobs.Tests.Bulk;

public sealed class MoveBackTests : IDisposable
{
    private static readonly string Dead = BulkShard.QueueOf(0, "dead");
    private static readonly string Target = BulkShard.QueueOf(0, "target");

    private readonly Shard _shard = BulkShard.Create(jobsPerEntry: 1);

    public void Dispose() => _shard.Dispose();

    [Theory]
    [InlineData(false, "done 3/2/1 NoTarget=1")]
    [InlineData(true, "done 3/3/0")]
    public void DeadLettersReturnToTheQueuesInWhichTheyDied(bool hasTarget, string progress)
    {
        string[] sources = [BulkShard.QueueOf(0, "a"), BulkShard.QueueOf(0, "b")];
        foreach (string queue in sources)
        {
            _shard.Run(CommandType.PutQueue, Bodies.PutQueue(queue, false, (in writer) =>
                {
                    writer.WriteMapHeader(1);
                    writer.WriteString("deadLetterQueue");
                    writer.WriteString(Dead);
                }));
            _shard.Enqueue(queue, new PlainJob { MaxAttempts = 1 });
            _shard.Run(CommandType.Nack, Bodies.Nack([_shard.Lease(queue, maxJobs: 1)[0]]));
        }

        _shard.EnqueueMany(Dead, 1);
        OperationId move = _shard.Begin(BulkAction.MoveBack, new ModelFilter { Queue = Dead }, hasTarget ? Target : null);
        _shard.FinishOperations();
        Assert.Equal(progress, _shard.Replica.Operation(move));
        Assert.All([.. sources, hasTarget ? Target : Dead], queue => Assert.Single(_shard.Lease(queue, maxJobs: 9)));
    }

    [Fact]
    public void AStoppedMoveLeavesTheRemainingJobs()
    {
        List<JobId> jobs = _shard.EnqueueMany(Dead, 10);
        OperationId move = _shard.Begin(BulkAction.Move, new ModelFilter { Queue = Dead }, Target);
        while (_shard.StateOf(jobs[0]) == "Ready")
            _shard.Advance(0);
        int left = jobs.Count(job => _shard.StateOf(job) == "Ready");
        Assert.InRange(left, 1, 9);

        Assert.StartsWith("Ok", Stop(move), StringComparison.Ordinal);
        _shard.FinishOperations();
        Assert.Equal($"done 10/{10 - left}/{left} Stopped={left}", _shard.Replica.Operation(move));
        Assert.Equal(left, _shard.Lease(Dead, maxJobs: 10).Count);
        Assert.StartsWith("WrongState", Stop(move), StringComparison.Ordinal);
    }

    [Fact]
    public void APurgeCannotBeStopped()
    {
        _shard.EnqueueMany(Dead, 10);
        Assert.StartsWith("WrongState", Stop(_shard.Begin(CommandType.Purge, Dead)), StringComparison.Ordinal);
    }

    private string Stop(OperationId move) => _shard.Run(CommandType.StopMove, Bodies.StopMove(move.Number));
}

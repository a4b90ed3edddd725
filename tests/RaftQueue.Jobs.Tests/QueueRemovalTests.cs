using RaftQueue.Checkers.Model;
using RaftQueue.Jobs.Tests.Support;

namespace RaftQueue.Jobs.Tests;

/// <summary>A queue is removed once it has no state left, which frees capacity for other queues.</summary>
public sealed class QueueRemovalTests : IDisposable
{
    private readonly Shard _shard = new();

    public void Dispose() => _shard.Dispose();

    [Fact]
    public void AnyNumberOfQueuesMayComeAndGo()
    {
        _shard.Run(CommandType.Settings, Bodies.Settings(new ReplicatedSettings { MaxQueues = 300 }));
        long pages = 0;
        for (int round = 0; round < 5; round++)
        {
            for (int i = 0; i < 300; i++)
                Assert.Single(_shard.Enqueue($"{round}-{i}-{new string('x', 100)}", new PlainJob { KeepMs = 0 }));
            Assert.StartsWith(
                "TooManyQueues",
                _shard.Run(CommandType.Enqueue, Bodies.Enqueue("more", single: false, [new PlainJob()])),
                StringComparison.Ordinal
            );
            if (round == 3)
                _shard.Replica.Reopen();
            for (int i = 0; i < 300; i++)
                Finish($"{round}-{i}-{new string('x', 100)}");
            if (round == 0)
                pages = _shard.Replica.Pages.AllocatedPages;
        }

        Assert.InRange(_shard.Replica.Pages.AllocatedPages, 1, pages);
        Assert.Null(_shard.Replica.Queue($"0-0-{new string('x', 100)}"));
    }

    [Fact]
    public void TotalsResetWhenAQueueIsRemoved()
    {
        _shard.Enqueue("q", new PlainJob { KeepMs = 0 });
        Finish("q");
        Assert.Null(_shard.Replica.Queue("q"));
        _shard.Enqueue("q", new PlainJob());
        Assert.EndsWith("totals 1/0/0", _shard.Replica.Queue("q"), StringComparison.Ordinal);
    }

    [Fact]
    public void AQueueIsKeptWhileAUniqueKeyIsHeld()
    {
        var held = new PlainJob
        {
            Key = "k",
            Until = UniqueUntil.Window,
            WindowMs = 5_000,
            KeepMs = 0,
        };
        JobId id = _shard.Enqueue("q", held)[0];
        Finish("q");
        Assert.Equal("none", _shard.Text(id));
        Assert.EndsWith("totals 1/1/0", _shard.Replica.Queue("q"), StringComparison.Ordinal);
        Assert.Equal(id, Assert.Single(_shard.Enqueue("q", held)));
        _shard.Replica.Reopen();
        _shard.Advance(5_000);
        Assert.Null(_shard.Replica.Queue("q"));
    }

    [Fact]
    public void AQueueIsKeptWhileItHasSettings()
    {
        _shard.Run(CommandType.PutQueue, Bodies.PutQueue("q", replaceAll: true, (in MessagePack.MessagePackWriter writer) =>
            {
                writer.WriteMapHeader(1);
                writer.WriteString("keepFinished"u8);
                writer.WriteInt64(5);
            }));
        _shard.Enqueue("q", new PlainJob { KeepMs = 0 });
        Finish("q");
        Assert.StartsWith("q ", _shard.Replica.Queue("q"), StringComparison.Ordinal);
        _shard.Run(
            CommandType.PutQueue,
            Bodies.PutQueue("q", replaceAll: true, (in MessagePack.MessagePackWriter writer) => writer.WriteMapHeader(0))
        );
        Assert.Null(_shard.Replica.Queue("q"));
    }

    [Fact]
    public void AQueueIsRemovedWhenItsPurgeCompletes()
    {
        _shard.Enqueue("q", [.. Enumerable.Range(0, 400).Select(_ => new PlainJob())]);
        _shard.Run(CommandType.Purge, Bodies.Operation("q"));
        _shard.Advance(0);
        Assert.NotNull(_shard.Replica.Queue("q"));
        _shard.Advance(0);
        Assert.Null(_shard.Replica.Queue("q"));
        Assert.False(_shard.Store.HasDueWork);
    }

    [Fact]
    public void ADeletedQueueDisappearsImmediatelyAndItsNameIsFree()
    {
        long pages = _shard.Replica.Pages.AllocatedPages;
        var held = new PlainJob { Key = "k", KeepMs = 0 };
        List<JobId> before = _shard.Enqueue("q", [held, .. Enumerable.Repeat(new PlainJob(), 1_000)]);
        LeaseToken lease = _shard.Lease("q", leaseMs: 5_000)[0];
        _shard.Run(CommandType.Settings, Bodies.Settings(new ReplicatedSettings { OperationJobsPerEntry = 10 }));
        Assert.StartsWith(
            "WrongState",
            _shard.Run(CommandType.DeleteQueue, Bodies.DeleteQueue("q", force: false)),
            StringComparison.Ordinal
        );
        Assert.StartsWith(
            "Ok",
            _shard.Run(CommandType.DeleteQueue, Bodies.DeleteQueue("q", force: true)),
            StringComparison.Ordinal
        );
        Assert.Null(_shard.Replica.Queue("q"));
        Assert.All(before, id => Assert.Equal("none", _shard.Text(id)));

        // Enqueuing after the queue was deleted creates a new queue with the same name. The earlier deletion must not affect this
        // job.
        JobId job = Assert.Single(_shard.Enqueue("q", held));
        Assert.DoesNotContain(job, before);
        _shard.Replica.Reopen();
        Assert.Equal(job, Assert.Single(_shard.Lease("q", maxJobs: 10, leaseMs: 100_000)).Job);
        Assert.Contains(
            "LeaseLost",
            _shard.Run(CommandType.Extend, Bodies.Extend([lease], 1_000, null)),
            StringComparison.Ordinal
        );
        Assert.StartsWith(
            "Ok",
            _shard.Run(CommandType.DeleteQueue, Bodies.DeleteQueue("q", force: true)),
            StringComparison.Ordinal
        );
        while (_shard.Store.HasDueWork)
            _shard.Advance(0);
        Assert.Equal(0, _shard.Store.JobCount);
        _shard.Advance(10_000_000);
        Assert.InRange(_shard.Replica.Pages.AllocatedPages, 1, pages + 2);
    }

    private void Finish(string queue)
    {
        _shard.Run(CommandType.Ack, Bodies.Ack(_shard.Lease(queue)));
        _shard.Advance(0);
    }
}

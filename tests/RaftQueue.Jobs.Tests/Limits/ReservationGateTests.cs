using RaftQueue.Checkers.Model;
using RaftQueue.Jobs.Tests.Support;

namespace RaftQueue.Jobs.Tests.Limits;

/// <summary>
/// The rules for reservations that cluster versions 3 and 4 correct. Earlier versions must keep their behavior until the upgrade.
/// </summary>
public sealed class ReservationGateTests : IDisposable
{
    private readonly Shard _shard = new() { ClusterVersion = 2 };
    private readonly Queue<(LeaseToken Token, long EndsAtMs)> _running = [];

    public void Dispose() => _shard.Dispose();

    /// <param name="urgentLimits">The limits of unrelated jobs of a higher priority that keep arriving, or null for none.</param>
    [Theory]
    [InlineData(9, null)]
    [InlineData(0, null)]
    [InlineData(0, "")]
    [InlineData(0, "customer:a customer:b")]
    public void RivalsWithAsManyLimitsStarveAJobOnlyUntilTheUpgrade(int priority, string? urgentLimits)
    {
        _shard.SetLimit("customer:*", 2);
        _shard.SetLimit("stripe", 5);
        _shard.SetLimit("mail", 5);
        _shard.EnqueueLimited("q", 2, "customer:42", "mail");
        Work(seconds: 3);
        EnqueueCharges(5);
        Work(seconds: 1);
        JobId invoice = _shard.Enqueue("q", new PlainJob { Limits = ["customer:42", "stripe"], Priority = priority })[0];
        _shard.EnqueueLimited("q", 40, "customer:42", "mail");
        EnqueueCharges(100);
        Assert.DoesNotContain(invoice, Work(seconds: 60, urgentLimits));
        _shard.ClusterVersion = 3;
        Assert.Contains(invoice, Work(seconds: 21, urgentLimits));

        void EnqueueCharges(int count) =>
            _shard.Enqueue(
                "q",
                [.. Enumerable.Range(100, count).Select(i => new PlainJob { Limits = [$"customer:{i}", "stripe"] })]
            );
    }

    [Theory]
    [InlineData("q", false, true)]
    [InlineData("q", false, false)]
    [InlineData("q", true, true)]
    [InlineData("urgent", false, true)]
    [InlineData("urgent", true, true)]
    [InlineData("urgent", true, false)]
    public void AReservationBlocksAHigherPriorityOnlyUntilTheUpgrade(string queue, bool isLimitOfQueue, bool arrivesBeforeUpgrade)
    {
        if (isLimitOfQueue)
            _shard.SetQueueLimits(queue, "erp");
        (LeaseToken export, JobId sync) = WaitForExport();
        var job = new PlainJob { Limits = isLimitOfQueue ? [] : ["erp"] };
        _shard.Enqueue(queue, job, job);
        _shard.Ack(Assert.Single(_shard.LeaseAll(queue)));
        List<JobId> urgent = arrivesBeforeUpgrade ? EnqueueUrgent() : [];
        Assert.Empty(_shard.LeaseAll(queue));
        _shard.ClusterVersion = 3;
        Assert.Equal(arrivesBeforeUpgrade ? urgent : EnqueueUrgent(), [LeaseUrgent(), LeaseUrgent()]);
        Assert.Empty(_shard.LeaseAll(queue));
        _shard.Ack(export);
        Assert.Equal(sync, Assert.Single(_shard.LeaseAll("q")).Job);

        List<JobId> EnqueueUrgent() => _shard.Enqueue(queue, job with { Priority = 9 }, job with { Priority = 9 });

        JobId LeaseUrgent()
        {
            _shard.Advance(1);
            Assert.True(_shard.Store.CanLease(System.Text.Encoding.UTF8.GetBytes(queue), pullAheadMs: 0));
            LeaseToken token = Assert.Single(_shard.LeaseAll(queue));
            _shard.Ack(token);
            return token.Job;
        }
    }

    [Theory]
    [InlineData(2)]
    [InlineData(3)]
    public void OneCustomersExportDoesNotStopTheOthers(byte version)
    {
        _shard.ClusterVersion = version;
        WaitForExport();
        List<JobId> others = [.. Enumerable.Range(0, 5).Select(i => _shard.EnqueueLimited("q", 1, $"customer:{i}", "erp")[0])];
        Assert.Equal(others, Work(seconds: 50));
    }

    [Theory]
    [InlineData(3, false)]
    [InlineData(4, true)]
    public void ARivalWithFewerLimitsDoesNotStopTheOtherCustomers(byte version, bool othersRun)
    {
        _shard.ClusterVersion = version;
        (LeaseToken export, JobId sync) = WaitForExport();
        _shard.EnqueueLimited("q", 1, "erp");
        _shard.Ack(Assert.Single(_shard.LeaseAll("q")));
        List<JobId> others = [.. Enumerable.Range(0, 5).Select(i => _shard.EnqueueLimited("q", 1, $"customer:{i}", "erp")[0])];
        Assert.Equal(othersRun ? others : [], Work(seconds: 50));
        _shard.EnqueueLimited("q", 100, "erp");
        _shard.Ack(export);
        Assert.Contains(sync, Work(seconds: 21));
    }

    [Fact]
    public void ALaterExportInAnotherQueueDoesNotStopOtherCustomersEither()
    {
        _shard.ClusterVersion = 3;
        (LeaseToken earlier, JobId sync) = WaitForExport();
        _shard.SetLimit("erp", 2);
        Assert.Empty(_shard.LeaseAll("q"));
        _shard.EnqueueLimited("exports", 2, "customer:42", "erp");
        _shard.Ack(earlier);
        LeaseToken later = Assert.Single(_shard.LeaseAll("exports"));
        List<JobId> others = [.. Enumerable.Range(0, 5).Select(i => _shard.EnqueueLimited("q", 1, $"customer:{i}", "erp")[0])];
        Assert.Equal(others, Work(seconds: 50));
        _shard.Ack(later);
        Assert.Empty(_shard.LeaseAll("exports"));
        Assert.Equal([sync], Work(seconds: 1));
    }

    [Theory]
    [InlineData(2, false)]
    [InlineData(3, true)]
    public void AnUrgentBacklogGoesFirstAndKeepsNoPermitIdle(byte version, bool goesFirst)
    {
        _shard.ClusterVersion = version;
        (LeaseToken export, JobId sync) = WaitForExport();
        _shard.EnqueueLimited("q", 1, "erp");
        _shard.Ack(Assert.Single(_shard.LeaseAll("q")), export);
        _shard.Enqueue("q", [.. Enumerable.Repeat(new PlainJob { Limits = ["erp"], Priority = 9 }, 4)]);
        JobId other = _shard.EnqueueLimited("q", 1, "customer:42")[0];
        List<JobId> started = Work(seconds: 20);
        Assert.Contains(other, started);
        Assert.Equal(goesFirst, !started.Contains(sync));
        Assert.Equal(goesFirst, Work(seconds: 30).Contains(sync));
    }

    private (LeaseToken Export, JobId Sync) WaitForExport()
    {
        _shard.SetLimit("customer:*", 1);
        _shard.SetLimit("erp", 1);
        _shard.EnqueueLimited("exports", 1, "customer:42");
        LeaseToken export = Assert.Single(_shard.LeaseAll("exports"));
        JobId sync = _shard.EnqueueLimited("q", 1, "customer:42", "erp")[0];
        Assert.Empty(_shard.LeaseAll("q"));
        return (export, sync);
    }

    /// <summary>Polls every second, and returns the jobs that have started. They take 10 s, except for the urgent ones.</summary>
    private List<JobId> Work(int seconds, string? urgentLimits = null)
    {
        List<JobId> started = [];
        for (int second = 0; second < seconds; second++, _shard.Advance(1_000))
        {
            while (_running.TryPeek(out (LeaseToken Token, long EndsAtMs) job) && job.EndsAtMs <= _shard.Now)
                _shard.Ack(_running.Dequeue().Token);
            string[]? limits = urgentLimits?.Split(' ', StringSplitOptions.RemoveEmptyEntries);
            List<JobId> urgent = limits is null ? [] : _shard.Enqueue("q", new PlainJob { Limits = limits, Priority = 9 });
            foreach (LeaseToken token in _shard.LeaseAll("q"))
            {
                started.Add(token.Job);
                if (urgent.Contains(token.Job))
                    _shard.Ack(token);
                else
                    _running.Enqueue((token, _shard.Now + 10_000));
            }
        }

        return started;
    }
}

namespace RaftQueue.Suites.Outbox;

public abstract partial class OutboxTests
{
    /// <summary>
    /// A shop writes orders with their jobs, and rolls some back. Each round kills every relay and forwarder, the leader and the
    /// database in a random order. <c>RAFTQUEUE_OUTBOX_ROUNDS</c> sets the number of rounds.
    /// </summary>
    [Fact]
    public void ExactlyTheCommittedJobsAndMessagesArriveWhileEverythingIsKilled()
    {
        (int seed, int rounds) = (
            Setting("RAFTQUEUE_OUTBOX_SEED", Random.Shared.Next(32_768)),
            Setting("RAFTQUEUE_OUTBOX_ROUNDS", 1)
        );
        var random = new Random(seed);
        var kafka = new Kafka(this);
        Run($"kcat -L -b {kafka.Brokers} -t ledger");
        // The consumer reads throughout the run, because the mock brokers keep only the latest records.
        ChildProcess topic = Start($"kcat -C -b {kafka.Brokers} -t ledger -o beginning -E -q -u -f {@"%k %h %s\n"}");
        Run($"raftqueue queues set ledger --lease 2s --max-attempts 1000");
        Func<ChildProcess>[] starts = [() => StartRelay(), () => StartShop("relay"), StartForwarder, StartForwarder];
        ChildProcess[] processes = [.. starts.Select(start => start())];
        ChildProcess writer = StartShop("write", Scratch.Path("stop"), $"{seed}");
        Eventually(() => Assert.NotEmpty(topic.Output));
        Eventually(() => Assert.NotEqual(0, Count("orders where number % 3 = 0"))); // Entity Framework Core starts slowly.

        Action[] faults =
        [
            () => Restart(0),
            () => Restart(1),
            () => Restart(2),
            () => Restart(3),
            Cluster.KillLeader,
            RestartDatabase,
            KillForwardersInOutage,
        ];
        foreach (Action fault in Enumerable.Range(0, rounds).SelectMany(_ => faults.OrderBy(_ => random.Next())))
        {
            Thread.Sleep(random.Next(500, 2_000));
            fault();
        }

        Write("stop", "");
        writer.AssertExit(0);
        Eventually(() => Assert.Equal(0, Count("raftqueue_outbox where error is null")));
        StartShop("check").AssertExit(0);
        Eventually(() => AssertFirstDeliveriesMatchTheLedger(topic.Output));
        Assert.All(processes[..2], relay => Assert.Equal(0, relay.Stop()));
        Assert.Equal(0, ValidLeases);

        ChildProcess StartForwarder() => Start($"raftqueue-kafka kafka://{kafka.Brokers}/ledger --forward ledger");

        void Restart(int index)
        {
            processes[index].Stop("KILL");
            // This keeps a relay at work. If the survivor held the lease, both may then send the same rows.
            if (index < 2)
                AgeLease(10);
            processes[index] = starts[index]();
        }

        // The records that Kafka has not confirmed would be lost if their jobs had been acked.
        void KillForwardersInOutage()
        {
            int delivered = topic.Output.Length;
            Eventually(() => Assert.NotEqual(delivered, topic.Output.Length));
            kafka.Process.Signal("STOP");
            Eventually(() => Assert.Equal(Count("ledger"), Cluster.Jobs("ledger", "--state", "leased").Length));
            Restart(2);
            Restart(3);
            kafka.Process.Signal("CONT");
        }
    }

    private void RestartDatabase()
    {
        Database.Kill();
        Database.EnsureRunning();
    }

    private int Setting(string name, int fallback)
    {
        int value = Environment.GetEnvironmentVariable(name) is { } text ? int.Parse(text) : fallback;
        ReplayPrefix += $"{name}={value} ";
        return value;
    }

    // A record is "KEY HEADERS VERSION". A repeated delivery has the same headers, which include the job's id.
    private void AssertFirstDeliveriesMatchTheLedger(string[] records)
    {
        IEnumerable<(string Key, int Version)> committed =
            from line in Database.Query("select concat(name, ' ', version) from ledger").Split('\n')
            let fields = line.Split(' ')
            from version in Enumerable.Range(1, int.Parse(fields[1]))
            select (fields[0], version);
        IEnumerable<(string Key, int Version)> delivered = records
            .Select(line => line.Split(' '))
            .DistinctBy(fields => fields[1])
            .Select(fields => (fields[0], int.Parse(fields[2])));
        Assert.Equal(committed.OrderBy(record => record.Key), delivered.OrderBy(record => record.Key));
    }
}

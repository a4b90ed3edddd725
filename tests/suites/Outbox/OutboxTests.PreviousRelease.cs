namespace RaftQueue.Suites.Outbox;

public abstract partial class OutboxTests
{
    /// <summary>
    /// A quota stops the previous release's relay halfway through the rows that it has read, and locks keep it from deleting any.
    /// Its jobs finish before the takeover, so their own unique keys no longer prevent a repetition.
    /// </summary>
    [Theory]
    [InlineData(4, 4)]
    [InlineData(4, 5)]
    [InlineData(5, 5)]
    public void ARelayTakesOverFromOneOfThePreviousReleaseThatWasKilledInABatch(int versionAtKill, int versionAtTakeover)
    {
        const int Rows = 120;
        const int Sent = Rows / 2;
        string sources = Run($"MSBUILDDISABLENODEREUSE=1 UseSharedCompilation=false tests/scripts/previous-release.sh program");
        string previous = $"{sources}/out/program/raftqueue";
        Cluster.Stop();
        Cluster = new Cluster(this).StartWith(previous);
        if (versionAtKill == 5)
            UpdateNodes(5);
        Run($"raftqueue queues set orders --max-jobs {Sent}");
        Insert("orders", Enumerable.Range(1, Rows).Select(MixedRow));
        LockRows(Rows, new TaskCompletionSource<string>().Task);

        ChildProcess relay = Start($"{previous} relay {Database.Url}");
        Eventually(() => AssertPayloads("orders", Enumerable.Range(1, Sent)));
        relay.Stop("KILL");
        RestartDatabase(); // Otherwise, the killed relay's statement would still delete the rows.
        Assert.Equal(Rows, RowsLeft);
        foreach (string token in Cluster.Lease("orders", Sent))
            Cluster.CallLease("ack", token);
        Assert.Equal(Sent, (int)Cluster.Call("/v1/queues/orders")["succeededTotal"]!);
        Run($"raftqueue queues set orders --max-jobs {10 * Rows}");
        if (versionAtKill == 4)
            UpdateNodes(versionAtTakeover);

        AgeLease(60);
        Drain();
        Assert.Equal((0, Rows), (RowsLeft, (int)Cluster.Call("/v1/queues/orders")["enqueuedTotal"]!));
        Assert.Equal(
            Enumerable.Range(Sent + 1, Rows - Sent),
            Cluster.Jobs("orders", "--state", "ready").Select(job => (int)job["payload"]!)
        );
    }

    /// <summary>Runs of plain rows alternate with rows that have a unique key, with each way to resolve a conflict.</summary>
    private static string MixedRow(int i) =>
        (i % 8) switch
        {
            1 => $"{{'payload':{i},'unique':{{'key':'{i}'}}}}",
            2 => $"{{'payload':{i},'unique':{{'key':'{i}','onConflict':'reject'}}}}",
            3 => $"{{'payload':{i},'unique':{{'key':'{i}','onConflict':'replace'}}}}",
            _ => $"{{'payload':{i}}}",
        };

    private void UpdateNodes(int clusterVersion)
    {
        Cluster.Stop();
        Cluster.Start();
        if (clusterVersion == 5)
            Eventually(() => Cluster.Call("/v1/cluster/upgrade", "{}"));
        Eventually(() => Assert.Equal(clusterVersion, (int)Cluster.Call("/v1/cluster")["clusterVersion"]!));
    }
}

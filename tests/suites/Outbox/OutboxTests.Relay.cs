using System.Text;
using CliWrap;

namespace RaftQueue.Suites.Outbox;

public abstract partial class OutboxTests
{
    [Fact]
    public void AnInterruptedDrainFails()
    {
        Run($"raftqueue queues set full --max-jobs 1");
        Insert("full", Numbered(2));
        ChildProcess relay = StartRelay("--drain");
        Eventually(() => AssertPayloads("full", 1));
        Assert.NotEqual(0, relay.Stop());
    }

    [Fact]
    public void TheRelayAndTheOutboxWorkInASchemaOnceItHasTheTables()
    {
        string schema = Database.IsPostgres ? "\"Sales\"" : "Sales";
        Database.Query($"create schema {schema}");
        if (!Database.IsPostgres)
            Database.Query("grant all on Sales.* to shop@localhost");
        AssertDrainFails("tables cannot be used", "--schema", "Sales");
        Database.Query(Run($"raftqueue relay --print-schema {Database.Dialect} --schema Sales"));
        Database.Query($$"""insert into {{schema}}.raftqueue_outbox (queue, job) values ('sales', '{"payload":1}')""");
        Drain("--schema", "Sales");
        AssertPayloads("sales", 1);
        StartShop("schema").AssertExit(0);
    }

    [Fact]
    public void AFullQueueDoesNotBlockOtherQueues()
    {
        StartRelay();
        Run($"raftqueue queues set small --max-jobs 3");
        Insert("small", Numbered(10));
        Insert("other", Numbered(2));
        Eventually(() => AssertPayloads("other", 1, 2));
        Eventually(() => AssertPayloads("small", 1, 2, 3));
        Run($"raftqueue queues set small --max-jobs 99");
        Eventually(() => AssertPayloads("small", Enumerable.Range(1, 10)));
    }

    [Fact]
    public void TheActiveRelayRenewsItsLease()
    {
        StartActiveRelay();
        AgeLease(10);
        Eventually(() => Assert.Equal(1, ValidLeases), timeoutSeconds: 20);
    }

    [Fact]
    public void ADrainOnStandbyExitsWhenTheOutboxIsEmpty()
    {
        StartActiveRelay().Stop("KILL");
        AgeLease(-3_600);
        Drain();
    }

    [Fact]
    public void ADatabaseOutageIsLoggedOnceAndWithoutThePassword()
    {
        ChildProcess relay = StartActiveRelay();
        int start = relay.Log.Length; // On a busy machine, the first connection can time out.
        Database.Kill();
        Eventually(() => Assert.Equal(1, Logged("The database cannot be used")));
        Thread.Sleep(3_000);
        Database.EnsureRunning();
        Insert("later", Numbered(2));
        Eventually(() => AssertPayloads("later", 1, 2));
        Eventually(() => Assert.Equal(1, Logged("The database can be used again")));
        Assert.Equal((1, 0), (Logged("The database cannot be used"), Logged("s3cret")));
        Assert.Distinct(relay.Log[start..].Split('\n').Where(line => line.Contains("cannot be used", StringComparison.Ordinal)));

        int Logged(string text) => relay.Log.AsSpan(start).Count(text);
    }

    // Each queue checks the lease on the shared connection before every request.
    [Fact]
    public void TheRelayOutlastsConnectionsThatEndWhileSeveralQueuesAreSent()
    {
        const int Rounds = 8;
        const int Rows = 15;
        string[] queues = ["a", "b", "c", "d"];
        ChildProcess relay = StartActiveRelay();
        for (int round = 0; round < Rounds; round++)
        {
            IEnumerable<string> values =
                from job in Enumerable.Range(round * Rows, Rows).SelectMany(SlowRows)
                from queue in queues
                select $"('{queue}', '{job.Replace('\'', '"')}')";
            InsertValues(string.Join(',', values));
            WaitForJobs((round * Rows) + 1);
            Database.EndSessions();
            WaitForJobs((round + 1) * Rows);
        }

        Eventually(() => Assert.True(RowsLeft == 0 || relay.HasExited));
        Assert.False(relay.HasExited, $"{relay}");
        Assert.All(queues, queue => AssertPayloads(queue, Enumerable.Range(0, Rounds * Rows)));
        // The driver's complaint about the closed connection would hide why it was closed.
        Assert.DoesNotMatch("not open|must be Open", relay.Log);

        void WaitForJobs(int count) =>
            Eventually(() => Assert.True(relay.HasExited || (int)Cluster.Call("/v1/queues/d")["enqueuedTotal"]! >= count));
    }

    [Fact]
    public void NoJobIsDuplicatedIfTheDatabaseIsKilledBeforeTheRowsAreDeleted()
    {
        RelayLockedRows("once", 9, new TaskCompletionSource<string>().Task);
        Database.Kill();
        Database.EnsureRunning();
        Eventually(() => Assert.Equal(0, RowsLeft));
        AssertPayloads("once", Enumerable.Range(1, 9));
    }

    // A database that fails over to a lagging replica assigns ids again.
    [Fact]
    public void ARowThatReusesTheIdOfARelayedRowIsNotLost()
    {
        var remainder = new TaskCompletionSource<string>();
        ChildProcess holder = RelayLockedRows("former", 2, remainder.Task);
        remainder.SetResult("update raftqueue_outbox set job_key = default, queue = 'reused'; commit;");
        holder.AssertExit(0);
        Eventually(() => AssertPayloads("reused", 1, 2));
    }

    [Fact]
    public void ASuspendedRelayIsReplacedAndNeitherDuplicatesNorReordersWhenItResumes()
    {
        ChildProcess relay = StartActiveRelay();
        Insert("slow", Enumerable.Range(1, 100).SelectMany(SlowRows));
        Thread.Sleep(250);
        relay.Signal("STOP");
        Insert("slow", "{'payload':101}");
        StartShop("relay");
        AgeLease(8);
        Eventually(() => Assert.Equal(0, RowsLeft), timeoutSeconds: 30);
        relay.Signal("CONT");
        Eventually(() => Assert.Matches("on standby.*$", relay.Log));
        AssertPayloads("slow", Enumerable.Range(1, 101));
    }

    [Fact]
    public void TheRowsOfManyQueuesStayInOrderAndARejectedOneHoldsOnlyItsGroup()
    {
        const int Queues = 100;
        const int Rows = 12_000;
        // Every second row belongs to one group of the first queue, so that one read holds more rows than fit in a statement.
        InsertValues(
            string.Join(
                ',',
                Enumerable
                    .Range(0, Rows)
                    .Select(i =>
                        $$"""('q{{(i % 2 == 0 ? 0 : i / 2 % Queues + 1)}}', '{"payload":{{i}},"group":"g","priority":{{(i == 4_000 ? 99 : 0)}}}')"""
                    )
            )
        );
        AssertDrainFails("priority");
        Assert.Equal(((Rows - 4_000) / 2, 2_000), (RowsLeft, (int)Cluster.Call("/v1/queues/q0")["enqueuedTotal"]!));
        AssertPayloads("q1", Enumerable.Range(0, Rows / 2 / Queues).Select(i => (2 * Queues * i) + 1));
        Assert.Equal(1, Count("raftqueue_outbox where error is not null"));
    }

    /// <summary>Returns a job and its rival, whose conflict ends the batch, so that the relay usually has unsent rows.</summary>
    private static string[] SlowRows(int i) =>
        [$"{{'payload':{i},'unique':{{'key':'{i}'}}}}", $"{{'payload':-1,'unique':{{'key':'{i}','onConflict':'reject'}}}}"];

    private ChildProcess StartActiveRelay()
    {
        ChildProcess relay = StartRelay();
        Insert("first", Numbered(1));
        Eventually(() => Assert.Equal((0, 1), (RowsLeft, ValidLeases)));
        return relay;
    }

    /// <summary>
    /// Lets a relay enqueue rows that it cannot delete, and returns the client whose transaction has locked them.
    /// </summary>
    private ChildProcess RelayLockedRows(string queue, int count, Task<string> remainingStatements)
    {
        Insert(queue, Numbered(count));
        ChildProcess holder = LockRows(count, remainingStatements);
        StartRelay();
        Eventually(() => AssertPayloads(queue, Enumerable.Range(1, count)));
        return holder;
    }

    private ChildProcess LockRows(int count, Task<string> remainingStatements)
    {
        // On MySQL 5.7, the relay assigns the keys, which the locks would prevent.
        if (!Database.IsPostgres)
            Database.Query("update raftqueue_outbox set job_key = uuid() where job_key is null");
        var statements = PipeSource.Create(
            async (input, cancellationToken) =>
            {
                await input.WriteAsync("begin; select id from raftqueue_outbox for update;\n"u8.ToArray(), cancellationToken);
                await input.WriteAsync(
                    Encoding.UTF8.GetBytes(await remainingStatements.WaitAsync(cancellationToken)),
                    cancellationToken
                );
            }
        );
        ChildProcess holder = Start($"{Database.Client}", statements);
        Eventually(() => Assert.Equal(count, holder.Output.Length));
        return holder;
    }
}

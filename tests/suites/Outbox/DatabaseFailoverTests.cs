using System.Diagnostics;

namespace RaftQueue.Suites.Outbox;

/// <summary>The database fails over, and its name leads to the former primary, which is now read-only, for a while.</summary>
[Suite("outbox", Tier.All)]
public sealed class DatabaseFailoverTests(ITestOutputHelper output) : SuiteTest(output)
{
    private Cluster _cluster = null!;
    private int _rows;

    /// <summary>Also prints how long after the name has moved the next row is sent.</summary>
    [Theory]
    [InlineData("postgres", "command")]
    [InlineData("postgres", "application")]
    [InlineData("postgres", "command behind PgBouncer")]
    [InlineData("mariadb", "command")]
    [InlineData("mariadb", "application")]
    [InlineData("mariadb", "command as root")] // MariaDB lets this user write to a read-only server.
    public void TheRelayAndItsStandbyFollowAFailover(string server, string host)
    {
        _cluster = new Cluster(this).Start();
        (Database former, Database successor) = (StartDatabase(server), StartDatabase(server));
        former.Query(Run($"raftqueue relay --print-schema {former.Dialect}"));
        if (former.IsPostgres)
            successor.Replicate(former);
        using var name = new DatabaseName(former);
        Func<ChildProcess> start = RelayAt(name.Port, former, host);
        ChildProcess[] relays = [start(), start()];
        Insert(former, 10);
        WaitForJobs(_rows);
        Eventually(() => Assert.Contains(relays, relay => relay.Log.Contains("on standby", StringComparison.Ordinal)));

        Insert(former, 200);
        former.FailOverTo(successor);
        Thread.Sleep(3_000);
        Insert(successor, 1);
        name.MoveTo(successor);
        var stopwatch = Stopwatch.StartNew();
        WaitForJobs(_rows);
        Output.WriteLine($"{server}, {host}: all rows were sent {stopwatch.Elapsed.TotalSeconds:0.0} s after the name moved");

        string holder = successor.Query("select holder from raftqueue_outbox_lease");
        Assert.Equal(0, relays.Single(relay => holder.Contains($" {relay.Id} ", StringComparison.Ordinal)).Stop());
        Insert(successor, 10);
        WaitForJobs(_rows);
        Assert.Equal(Enumerable.Range(0, _rows), _cluster.Jobs("orders").Select(job => (int)job["payload"]!));
        Eventually(() => Assert.Equal("0", successor.Query("select count(*) from raftqueue_outbox")));
    }

    private Database StartDatabase(string server)
    {
        var database = new Database();
        Defer(database.Dispose);
        database.Reset(server);
        return database;
    }

    private Func<ChildProcess> RelayAt(int port, Database database, string host)
    {
        string url = database.UrlAt(port);
        switch (host)
        {
            case "application":
                string shop = $"{Build("tests/integration/outbox")}/RaftQueue.Orders";
                return () => Start($"{shop} busy-relay {database.ConnectionStringAt(port)} {_cluster.Servers}");
            case "command behind PgBouncer":
                int pooler = Scratch.FreePorts(1);
                database.StartPgBouncer(pooler, port);
                url = database.UrlAt(pooler);
                break;
            case "command as root":
                url = url.Replace("shop:s3cret", "root", StringComparison.Ordinal);
                break;
        }

        return () => Start($"raftqueue relay {url}");
    }

    /// <summary>Every tenth row has a unique key and needs its own request, so a failover finds the relay at work.</summary>
    private void Insert(Database database, int count)
    {
        IEnumerable<string> values =
            from i in Enumerable.Range(_rows, count)
            let unique = i % 10 == 0 ? $$""","unique":{"key":"{{i}}"}""" : ""
            select $$"""('orders', '{"payload":{{i}}{{unique}}}')""";
        database.Query($"insert into raftqueue_outbox (queue, job) values {string.Join(',', values)}");
        _rows += count;
    }

    private void WaitForJobs(int count) =>
        Eventually(() => Assert.Equal(count, (int)_cluster.Call("/v1/queues/orders")["enqueuedTotal"]!), timeoutSeconds: 60);
}

namespace RaftQueue.Suites.Outbox;

/// <summary>The tests that every database must pass. Each begins with empty tables and a new cluster.</summary>
public abstract partial class OutboxTests(ITestOutputHelper output, Database database, string server)
    : SuiteTest(output),
        IClassFixture<Database>
{
    protected Database Database => database;

    protected Cluster Cluster { get; private set; } = null!;

    private string Shop => $"{Build("tests/integration/outbox")}/RaftQueue.Orders";

    private int RowsLeft => Count("raftqueue_outbox");

    private int ValidLeases =>
        Count($"raftqueue_outbox_lease where expires_at > {(Database.IsPostgres ? "now()" : "utc_timestamp(6)")}");

    /// <summary>The scenarios are in <c>tests/integration/outbox/HostedRelay.cs</c>.</summary>
    [Theory]
    [InlineData("health")]
    [InlineData("start")]
    [InlineData("stop")]
    [InlineData("tracing")]
    public void TheHostedRelayPasses(string scenario) => StartShop(scenario).AssertExit(0);

    protected override void SetUp()
    {
        Database.Reset(server);
        Cluster = new Cluster(this).Start("--restart");
        Database.Query(Run($"raftqueue relay --print-schema {Database.Dialect}"));
    }

    protected ChildProcess StartShop(string mode, params string[] arguments) =>
        Start($"{Shop} {mode} {Database.ConnectionString} {Cluster.Servers} {arguments}");

    /// <summary>Inserts rows in one transaction. In each job, single quotes represent double quotes.</summary>
    protected void Insert(string queue, params IEnumerable<string> jobs) =>
        InsertValues(string.Join(',', jobs.Select(job => $"('{queue}', '{job.Replace('\'', '"')}')")));

    protected void AssertPayloads(string queue, params IEnumerable<int> expected) =>
        Assert.Equal(expected, Cluster.Jobs(queue).Select(job => (int)job["payload"]!));

    protected static IEnumerable<string> Numbered(int count, string members = "") =>
        Enumerable.Range(1, count).Select(i => $"{{'payload':{i}{members}}}");

    private void InsertValues(string values) => Database.Query($"insert into raftqueue_outbox (queue, job) values {values}");

    private int Count(string rows) => int.Parse(Database.Query($"select count(*) from {rows}"));

    private ChildProcess StartRelay(params string[] options) => Start($"raftqueue relay {Database.Url} {options}");

    private void Drain(params string[] options) => StartRelay(["--drain", .. options]).AssertExit(0);

    private void AssertDrainFails(string pattern, params string[] options) =>
        Assert.Matches(pattern, StartRelay(["--drain", .. options]).AssertExit(1).Log);

    /// <summary>Has the same effect on the relays' lease as waiting.</summary>
    private void AgeLease(int seconds) =>
        Database.Query($"update raftqueue_outbox_lease set expires_at = expires_at - interval '{seconds}' second");
}

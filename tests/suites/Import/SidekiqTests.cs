namespace RaftQueue.Suites.Import;

[Suite("import", Tier.All)]
public sealed class SidekiqTests(ITestOutputHelper output) : ImportTests(output, "sidekiq")
{
    private static readonly string JobClasses = $"{Folder}/sidekiq_jobs.rb";

    [Fact]
    public void TheGuidesAdapterRunsImportedAndNewJobs()
    {
        string adapter = WriteAdapter();
        WriteJobs("greet", "Ada");
        Import(0, "--queue", "greetings", "--delete");
        Run($"ruby -r {adapter} {JobClasses} greet Grace");
        AssertWorkerWrites(adapter, "greetings", ["Ada", "Grace"]);
    }

    [Fact]
    public void TheGuidesAdapterGivesEachIterableJobItsId()
    {
        string adapter = WriteAdapter();
        string[] ids = Run($"ruby -r {adapter} {JobClasses} iterate").Split('\n');
        AssertWorkerWrites(
            adapter,
            "iterations",
            [.. Enumerable.Range(1, 6).Select(i => $"{ids[0]}:{i}"), .. Enumerable.Range(1, 9).Select(i => $"{ids[1]}:{i}")]
        );
    }

    [Fact]
    public void DataOfExtensionsAndNamespacesIsReported()
    {
        Redis(
            """
            LPUSH queue:unlisted '{"class":"unlisted","args":[],"jid":"1","retry_queue":"low"}'
            SADD paused unlisted
            SADD cron_jobs:default cron_job:default:nightly
            LPUSH queue:sq|host:1:a|mail '{"class":"reserved","args":[],"jid":"2"}'
            ZADD shop:schedule 1 '{"class":"namespaced","args":[],"jid":"3","queue":"namespaced"}'
            ZADD retry 1 damaged
            """
        );
        AssertLeavesWork("cron_jobs", "queue:sq", "--prefix 'shop'", "retry_queue");
        AssertReports(Get("queues/unlisted"), "\"paused\":true", "\"ready\":1");
        Import(0, "--prefix", "shop", "--delete");
        Assert.Equal("namespaced ready", JobsOf("namespaced"));
        // A filter must not hide an entry whose queue is unknown.
        Assert.Matches("damaged", Import(1, "--queue", "mail", "--dry-run"));
    }

    [Fact]
    public void UnknownDataIsNamedButOnlyJobsCountAsWork()
    {
        Redis(
            """
            LPUSH queue:tenants '{"class":"mail","args":[],"jid":"1","tenant":"acme"}'
            HSET sessions:1 user ada
            """
        );
        AssertReports(Import(0, "--delete"), "sessions:1", "unknown field tenant");
        Redis("""ZADD parked 1 '{"class":"mail","args":[],"jid":"2"}'""");
        AssertLeavesWork("parked");
    }

    // This imitates the iterable jobs of Sidekiq 8.1.7, and the batches, expiry and encryption of Sidekiq Pro and Enterprise.
    [Fact]
    public void ProgressCancellationAndExpiryAreRespected()
    {
        long now = DateTimeOffset.UtcNow.ToUnixTimeSeconds();
        Redis(
            $$"""
            LPUSH queue:iterable '{"class":"fresh","args":[],"jid":"f1"}'
            LPUSH queue:iterable '{"class":"interrupted","args":[],"jid":"i1"}'
            LPUSH queue:iterable '{"class":"batched","args":[],"jid":"b1","bid":"Zm9v"}'
            LPUSH queue:iterable '{"class":"secret","args":["BAhT"],"jid":"s1","encrypt":true}'
            ZADD schedule 1 '{"class":"cancelled","args":[],"jid":"c1","queue":"iterable"}'
            HSET it-i1 ex 1 c 7 rt 0.5
            HSET it-c1 cancelled 1798761600
            LPUSH queue:expiring '{"class":"expired","args":[],"jid":"e1","expires_in":60,"expires_at":1600000000.5}'
            ZADD retry 1 '{"class":"lasting","args":[],"jid":"e2","queue":"expiring","expires_at":{{now + 86400}}}'
            LPUSH queue:brief '{"class":"brief","args":[],"jid":"e3","expires_at":{{now + 5}}}'
            """
        );
        AssertLeavesWork("i1: has saved progress", "c1: was cancelled", "b1: is part of a batch", "s1: has encrypted");
        Assert.Equal("fresh ready", JobsOf("iterable"));
        Assert.Equal("3", Redis("LLEN queue:iterable"));
        Assert.Equal("expired dead,lasting ready", JobsOf("expiring"));
        Eventually(() => Assert.Equal("brief dead", JobsOf("brief")));
    }

    protected override void SetUp()
    {
        Require("ruby sidekiq");
        base.SetUp();
    }

    protected override ChildProcess StartWriter(params string[] arguments) => Start($"ruby {JobClasses} {arguments}");

    protected override ChildProcess FailBrokenJobs()
    {
        ChildProcess worker = Start($"sidekiq -r {JobClasses} -q sidekiq-broken -c 1");
        Eventually(() => Assert.Equal("1\n1", Redis("ZCARD retry\nZCARD dead")));
        return worker;
    }

    private string WriteAdapter()
    {
        Variables["GREETED"] = Write("greeted", "");
        string code = Markdown.Code("docs/guides/migration/sidekiq.md", "ruby");
        return Write("raftqueue.rb", code.Replace("127.0.0.1:8001", $"127.0.0.1:{Cluster.Port}", StringComparison.Ordinal));
    }

    private void AssertWorkerWrites(string adapter, string queue, string[] lines)
    {
        Start($"ruby -r {adapter} -r {JobClasses} -e RaftQueue.work('{queue}')");
        Eventually(() => Assert.Equal(lines, File.ReadAllLines(Scratch.Path("greeted"))));
    }
}

namespace RaftQueue.Suites.Import;

public abstract class CeleryTests(ITestOutputHelper output, Sandbox shared, params string[] packages)
    : PythonImportTests(output, "celery", shared, packages)
{
    protected override (string Sound, string Broken) EveryKind => (base.EveryKind.Sound, "again scheduled");

    [Fact]
    public void TransportOptionsAndRoutingKeysAreRespected()
    {
        WriteJobs("options");
        AssertLeavesWork("--prefix 'shop/'");
        Import(0, "--prefix", "shop/", "--delete");
        Assert.Equal("first ready,second ready,urgent ready", JobsOf("options"));
        Assert.Equal("reserved ready", JobsOf("routed"));
    }

    [Fact]
    public void MessagesInAListWithoutABindingAreReported()
    {
        Redis("""LPUSH unbound '{"body":"","headers":{},"properties":{"delivery_tag":"1"}}'""");
        AssertLeavesWork("unbound");
    }

    [Fact]
    public void AReservedTaskThatTheIndexOmitsIsReported()
    {
        Redis("""HSET unacked lost '[{"properties":{"delivery_tag":"lost"}},"","celery"]'""");
        AssertLeavesWork("not read: unacked");
    }

    [Fact]
    public void ARevokedTaskIsReportedAndNotImported()
    {
        WriteJobs("revoked");
        AssertLeavesWork("revoked-task: was cancelled");
        Assert.Equal("first ready", JobsOf("revocations"));
    }

    protected override ChildProcess FailBrokenJobs()
    {
        ChildProcess worker = Start($"{Programs}/python3 -m celery -A celery_jobs worker -Q celery-broken -c 1");
        Eventually(() => Assert.Matches("\"retries\": 1", Redis("HVALS unacked")));
        return worker;
    }

    [Suite("import", Tier.All)]
    public sealed class Debian(ITestOutputHelper output, Sandbox shared) : CeleryTests(output, shared);

    [Suite("import-current", Tier.Weekly)]
    public sealed class Current(ITestOutputHelper output, Sandbox shared)
        : CeleryTests(output, shared, "celery=5.6.3", "kombu=5.6.2");
}

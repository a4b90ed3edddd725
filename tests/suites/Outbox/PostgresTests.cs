using System.Diagnostics;

namespace RaftQueue.Suites.Outbox;

[Suite("outbox", Tier.All)]
public sealed class PostgresTests(ITestOutputHelper output, Database database) : OutboxTests(output, database, "postgres")
{
    [Fact]
    public void ARelayLeavesNoStateInAConnectionThatItSharesThroughPgBouncer()
    {
        const string SessionState = """
            select name, setting from pg_settings union all select locktype, mode from pg_locks where locktype = 'advisory'
            union all select name, statement from pg_prepared_statements union all select 'listen', pg_listening_channels()
            """;
        string before = Run($"psql -qAt {Database.SingleConnectionUrl} -c {SessionState}");
        Insert("pooled", Numbered(2));
        Run($"raftqueue relay {Database.SingleConnectionUrl} --drain");
        AssertPayloads("pooled", 1, 2);
        Assert.Equal(before, Run($"psql -qAt {Database.SingleConnectionUrl} -c {SessionState}"));
    }

    [Fact]
    public void WithoutKerberosTheRelayPrintsNoErrorAndStillObeysARequirement()
    {
        // The loader finds this unusable file before the system's library.
        string libraries = Path.GetDirectoryName(Write("libgssapi_krb5.so.2", ""))!;
        Insert("plain", Numbered(1));
        ChildProcess relay = Start($"LD_LIBRARY_PATH={libraries} raftqueue relay {Database.Url} --drain").AssertExit(0);
        Assert.DoesNotContain("gssapi", relay.Log, StringComparison.Ordinal);
        AssertPayloads("plain", 1);

        ChildProcess[] strict =
        [
            Start($"LD_LIBRARY_PATH={libraries} PGGSSENCMODE=Require raftqueue relay {Database.Url}"),
            Start($"LD_LIBRARY_PATH={libraries} raftqueue relay {Database.Url}?GssEncryptionMode=Require"),
        ];
        Eventually(() => Assert.All(strict, each => Assert.Matches("cannot be used.*GSS", each.Log)));
    }

    [Fact]
    public void TheKafkaUseCaseWorksTwiceAsWritten()
    {
        string commands = Markdown.Code("docs/use-cases.md", "sh", "From a database table to Kafka");
        (Variables["RAFTQUEUE_DATABASE"], Variables["KAFKA"]) = (Database.Url, new Kafka(this).Brokers);
        string[] bookings = ["""ada {"amount" : 50}""", """ada {"amount" : -20}"""];
        Assert.Equal(bookings, RunUseCase());
        Assert.Equal([.. bookings, .. bookings], RunUseCase());

        string[] RunUseCase() =>
            [
                .. Run($"bash -e -o pipefail -c {commands}")
                    .Split('\n')
                    .Where(line => line.StartsWith("ada ", StringComparison.Ordinal)),
            ];
    }

    /// <summary>Also prints the relay's overhead over a loop that deletes the rows and then enqueues them.</summary>
    [Fact]
    public void ABacklogIsRelayed() => StartShop("measure", "20000").AssertExit(0);

    /// <summary>Also prints the throughput, which includes the start of the process.</summary>
    [Theory]
    [InlineData(1, 1_000)]
    [InlineData(1_000, 20_000)]
    public void ABacklogIsForwarded(int keys, int jobs)
    {
        var kafka = new Kafka(this);
        foreach (
            string[] batch in Enumerable.Range(0, jobs).Select(i => $$"""{"group":"{{i % keys}}","payload":{{i}}}""").Chunk(1_000)
        )
            Cluster.Call("/v1/queues/backlog/jobs", $$"""{"jobs":[{{string.Join(',', batch)}}]}""");
        var stopwatch = Stopwatch.StartNew();
        Run($"raftqueue-kafka kafka://{kafka.Brokers}/backlog --forward backlog --drain");
        Output.WriteLine($"{jobs} jobs with {keys} keys: {jobs / stopwatch.Elapsed.TotalSeconds:0} per second");
        Assert.Equal(jobs, (int)Cluster.Call("/v1/queues/backlog")["succeededTotal"]!);
    }
}

using RaftQueue.Client;
using RaftQueue.Import.Sources;

namespace RaftQueue.Import.Tests;

public sealed class ResqueTests
{
    private const string Job = """{"class":"Archive","args":[7]}""";
    private static readonly RedisCollection Queue = new("resque:queue:files", JobKind.Waiting, ReadEnd.Left, "files");

    /// <summary>
    /// Resque jobs have no id, so the unique key includes the job's sequence number within its Redis list. Otherwise two
    /// identical jobs would be imported as one.
    /// </summary>
    [Fact]
    public void TheUniqueKeyCombinesNumberAndContent()
    {
        string[] keys =
        [
            .. new Entry[]
            {
                new(Job, Number: 1),
                new(Job, Number: 2),
                new(Job.Replace('7', '8'), Number: 1),
                new(Job, Number: 1),
            }.Select(entry => Resque.Read(Queue, entry).Job!.Unique!.Key),
        ];
        Assert.Equal(3, keys.Distinct(StringComparer.Ordinal).Count());
        Assert.Equal(keys[0], keys[3]);
    }

    [Fact]
    public void FieldsOfPluginsAreKeptInAHeader() =>
        Assert.Equal(
            """{"id":"41"}""",
            Resque.Read(Queue, new Entry("""{"class":"Archive","args":[],"id":"41"}""")).Job!.Headers!["resque"]
        );

    [Fact]
    public void AFailedJobNamesItsQueue()
    {
        const string Failed =
            """{"failed_at":"2026/12/22 10:00:00 UTC","payload":{"class":"Archive","args":[7]},"exception":"IOError","error":"disk full","backtrace":["a"],"worker":"host:1:files","queue":"files"}""";
        SourceJob found = Resque.Read(new RedisCollection("resque:failed", JobKind.Dead, ReadEnd.Left), new Entry(Failed));
        Assert.Equal(
            ("files", "Archive", "[7]", JobState.Dead, "IOError: disk full"),
            (found.Queue, found.Job!.Type, found.Job.Payload!.Value.Text, found.Job.State, found.Job.Error)
        );
    }

    [Fact]
    public void AFailureThatWasRetriedIsIgnored()
    {
        SourceJob found = Resque.Read(
            new RedisCollection("resque:failed", JobKind.Dead, ReadEnd.Left),
            new Entry("""{"payload":{"class":"Archive","args":[7]},"queue":"files","retried_at":"2026/12/22 11:00:00"}""")
        );
        Assert.Equal((null, null), (found.Job, found.SkipReason));
    }
}

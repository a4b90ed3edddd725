using RaftQueue.Client;
using RaftQueue.Import.Sources;

namespace RaftQueue.Import.Tests;

public sealed class SidekiqTests
{
    private static readonly RedisCollection Queue = new("queue:mail", JobKind.Waiting, ReadEnd.Right, "mail");
    private static readonly RedisCollection Retry = new("retry", JobKind.Retrying);

    [Fact]
    public void ArgumentsBecomeThePayloadAndTheClassBecomesTheType()
    {
        SourceJob found = Sidekiq.Read(
            Queue,
            new Entry(
                """{"retry":5,"queue":"mail","args":[1,{"a":2.0}],"class":"Welcome","jid":"7260d54f","created_at":1797989037.88,"tenant":"acme"}"""
            )
        );
        Assert.Equal(
            ("mail", "Welcome", """[1,{"a":2.0}]""", 6),
            (found.Queue, found.Job!.Type, found.Job.Payload!.Value.Text, found.Job.MaxAttempts)
        );
        Assert.Equal(
            """{"retry":5,"jid":"7260d54f","created_at":1797989037.88,"tenant":"acme"}""",
            found.Job.Headers!["sidekiq"]
        );
        Assert.Equal(
            new UniqueOptions("sidekiq:mail:7260d54f") { Until = UniqueUntil.Window, Window = TimeSpan.FromDays(30) },
            found.Job.Unique
        );
    }

    /// <summary>
    /// Rails creates a new Sidekiq job for each of its own retries, so the unique key uses the Active Job id and execution count
    /// instead of the jid.
    /// </summary>
    [Fact]
    public void AnActiveJobKeepsItsNameAndId()
    {
        SourceJob found = Sidekiq.Read(
            Queue,
            new Entry(
                """{"retry":true,"queue":"mail","class":"ActiveJob::Wrapper","wrapped":"Welcome","args":[{"job_id":"41a6","arguments":["ada"],"executions":2}],"jid":"03f1"}"""
            )
        );
        Assert.Equal(("Welcome", 26, "sidekiq:mail:41a6:2"), (found.Job!.Type, found.Job.MaxAttempts, found.Job.Unique!.Key));
    }

    [Theory]
    [InlineData("true", "", 26)]
    [InlineData("3", """, "retry_count":0""", 3)]
    [InlineData("3", """, "retry_count":2""", 1)]
    [InlineData("false", "", 1)]
    public void OnlyTheRemainingAttemptsAreImported(string retry, string count, int left)
    {
        SourceJob found = Sidekiq.Read(
            Retry,
            new Entry($$"""{"retry":{{retry}}{{count}},"queue":"mail","args":[],"class":"Welcome","jid":"1"}""", 1797989060.5)
        );
        Assert.Equal((left, DateTimeOffset.FromUnixTimeMilliseconds(1797989060500)), (found.Job!.MaxAttempts, found.Job.RunAt));
    }

    [Fact]
    public void AFieldThatDoesNotFitIntoTheHeaderIsNamed()
    {
        string job = $$"""{"retry":false,"args":[],"class":"Welcome","jid":"1","context":"{{new string('x', 4000)}}"}""";
        Assert.Contains(
            "the field context, which is too large for a header",
            Sidekiq.Read(Queue, new Entry(job)).Dropped,
            StringComparer.Ordinal
        );
    }

    [Fact]
    public void ADeadJobKeepsItsError()
    {
        SourceJob found = Sidekiq.Read(
            new RedisCollection("dead", JobKind.Dead),
            new Entry(
                """{"retry":2,"queue":"mail","args":[],"class":"Welcome","jid":"1","error_message":"no such host","error_class":"SocketError","retry_count":2}""",
                1797989060.5
            )
        );
        Assert.Equal(
            (JobState.Dead, "SocketError: no such host", 3, null),
            (found.Job!.State, found.Job.Error, found.Job.MaxAttempts, found.Job.RunAt)
        );
    }

    [Theory]
    [InlineData("no JSON")]
    [InlineData("""{"queue":"mail","jid":"1","class":"Welcome"}""")]
    [InlineData("[]")]
    public void AnUnrecognizedEntryIsSkipped(string text)
    {
        SourceJob found = Sidekiq.Read(Queue, new Entry(text));
        Assert.Equal((null, "is not understood", text), (found.Job, found.SkipReason, found.Id));
    }
}

using System.Text;

namespace RaftQueue.Outbox.Tests;

/// <summary>
/// Tests how the relay interprets a row. The relay's other tests need a database and are in tests/integration/outbox.
/// </summary>
public sealed class OutboxRowTests
{
    private const string Key = "\"deduplicationKey\":\"outbox:7\"";
    private const string Unique = """
        "unique":{"key":"outbox:7","until":"window","windowMs":604800000}
        """;

    [Theory]
    [InlineData("{}", "{" + Unique + "}")]
    [InlineData(" { } ", "{" + Unique + " } ")]
    [InlineData(
        """{"payload":{"unique":1.0,"a":[{"unique":2}]}}""",
        "{" + Unique + ""","payload":{"unique":1.0,"a":[{"unique":2}]}}"""
    )]
    [InlineData("""{"payload":"ä\u0000"}""", "{" + Unique + ""","payload":"ä\u0000"}""")]
    [InlineData(
        """{"headers":{"a":-1.50,"b":"2","c":[3]},"group":9007199254740993,"payload":{"group":4}}""",
        "{" + Unique + ""","headers":{"a":"-1.50","b":"2","c":[3]},"group":"9007199254740993","payload":{"group":4}}"""
    )]
    public void AJobGetsTheKeyOfItsRowAndKeepsItsText(string job, string sent)
    {
        var row = new OutboxRow(1, "7", "mail", job);
        Assert.Equal(sent, Sent(row, hasKeys: false));
        Assert.Equal(sent.Replace(Unique, Key, StringComparison.Ordinal), Sent(row, hasKeys: true));
        Assert.False(row.HasOwnUnique);
        Assert.Null(row.RejectionReason);
    }

    [Theory]
    [InlineData("""{"payload":1,"unique":{"key":"k"}}""")]
    [InlineData("""{"\u0075nique":{"key":"k"}}""")]
    public void AJobKeepsItsOwnUniqueKey(string job)
    {
        var row = new OutboxRow(1, "7", "mail", job);
        Assert.Equal(job, Sent(row, hasKeys: false));
        Assert.Equal($"{{{Key},{job[1..]}", Sent(row, hasKeys: true));
        Assert.True(row.HasOwnUnique);
    }

    [Theory]
    [InlineData("")]
    [InlineData("5")]
    [InlineData("[{}]")]
    [InlineData("{")]
    [InlineData("{}{}")]
    [InlineData("""{"deduplicationKey":"mine"}""")]
    [InlineData("""{"payload":1,}""")]
    [InlineData("""{"\ud800nique":1}""")]
    public void AnInvalidJobIsRejected(string job) => Assert.NotNull(new OutboxRow(1, "7", "mail", job).RejectionReason);

    [Theory]
    [InlineData("""{"group":7}""")]
    [InlineData("""{"ref":"a","\u0067roup":"\u0037"}""")]
    [InlineData("""{"group":"7","payload":""")]
    public void TheGroupIsRecognizedInAnySpellingAndInAnInvalidJob(string job) =>
        Assert.Equal(new OutboxRow(1, "1", "mail", """{"group":"7"}""").GroupKey, new OutboxRow(2, "2", "mail", job).GroupKey);

    [Fact]
    public void AReasonCanAlwaysBeStored()
    {
        var row = new OutboxRow(1, "7", "mail", "{}") { RejectionReason = "\0" + string.Concat(Enumerable.Repeat("🚀", 50_000)) };
        Assert.InRange(new UTF8Encoding(false, throwOnInvalidBytes: true).GetByteCount(row.RejectionReason), 1, 65_535);
        Assert.DoesNotContain('\0', row.RejectionReason);
    }

    [Theory]
    [InlineData("")]
    [InlineData("..")]
    public void AQueueNameThatIsInvalidInAUrlIsRejected(string queue) =>
        Assert.NotNull(new OutboxRow(1, "7", queue, "{}").RejectionReason);

    private static string Sent(OutboxRow row, bool hasKeys)
    {
        using var json = new MemoryStream();
        row.WriteJob(json, hasKeys);
        return Encoding.UTF8.GetString(json.ToArray());
    }
}

using RaftQueue.Checkers.Model;
using RaftQueue.Jobs;

namespace RaftQueue.Checkers.Tests;

/// <summary>
/// Verifies that a mismatch between an actual response and the reference model's is summarized in one line, however long the
/// response is.
/// </summary>
public sealed class ResponseSummaryTests
{
    private static readonly JobDetails Job = new()
    {
        Sequence = 5,
        Queue = "q0",
        State = JobState.Leased,
        Attempt = 2,
        Version = 3,
        Payload = "{\"id\":\"p1\"}",
    };

    [Fact]
    public void OnlyTheFieldsOfAJobThatDifferAreReported()
    {
        string actual = $"Ok at 7\n  12 900 500 {Job}\n  13 900 500 {Job}";
        string expected = $"Ok at 7\n  12 900 500 {Job with { Attempt = 1 }}\n  13 900 500 {Job}";
        Assert.Equal(
            ("12 900 500 Sequence = 5, Attempt = 2", "12 900 500 Sequence = 5, Attempt = 1"),
            ResponseSummary.Difference(actual, expected)
        );
    }

    [Fact]
    public void MissingRowsAndEmptyResponsesAreReported()
    {
        Assert.Equal(
            ("Ok at 7 / 12 Sequence = 5, State = Leased, Attempt = 2, Version = 3, Payload = {\"id\":\"p1\"}", "Empty at 7"),
            ResponseSummary.Difference($"Ok at 7\n  12 {Job with { PayloadKind = PayloadKind.Json }}", "Empty at 7")
        );
        Assert.Equal(("12", "no more rows"), ResponseSummary.Difference("Ok at 7\n  12", "Ok at 7"));
        Assert.Equal(("nothing", "q0 [1]"), ResponseSummary.Difference("", "q0 [1]"));
        Assert.Equal(("1 / 2 / 3 and 2 more rows", "no more rows"), ResponseSummary.Difference("Ok\n1\n2\n3\n4\n5", "Ok"));
    }

    [Fact]
    public void AnEntireResponseIsFormattedAsOneLine()
    {
        Assert.Equal("nothing", ResponseSummary.Line(""));
        Assert.Equal(
            "Ok at 7 / 12 Sequence = 5, State = Leased, Attempt = 2, Version = 3, Payload = {\"id\":\"p1\"}",
            ResponseSummary.Line($"Ok at 7\n  12 {Job}")
        );
    }
}

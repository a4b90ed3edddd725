using System.Text.Json.Nodes;
using RaftQueue.JobService;
using RaftQueue.Server.Contracts;

namespace RaftQueue.Server.Tests.Contracts;

public sealed class ProblemTests
{
    /// <summary>Clients depend on these codes and statuses, so they must not change.</summary>
    [Fact]
    public void CodesHaveTheirTextAndStatus()
    {
        const string Promised = """
            400 invalid_request
            401 unauthorized
            403 forbidden
            404 job_not_found not_found operation_not_found queue_not_found schedule_not_found
            405 method_not_allowed
            409 idempotency_conflict unique_conflict upgrade_required wrong_state
            412 version_mismatch
            413 payload_too_large
            415 unsupported_media_type
            429 queue_full quota_exceeded too_many_operations too_many_queues too_many_schedules
            500 internal
            501 not_implemented
            503 no_leader overloaded removed
            504 outcome_unknown
            """;
        IEnumerable<ProblemCode> codes = typeof(ProblemCode).GetFields().Select(field => (ProblemCode)field.GetValue(null)!);
        IEnumerable<string> lines = codes
            .GroupBy(code => code.Status)
            .OrderBy(group => group.Key)
            .Select(group => $"{group.Key} {string.Join(' ', group.Select(code => code.Text).Order(StringComparer.Ordinal))}");
        Assert.Equal(Promised.ReplaceLineEndings("\n"), string.Join('\n', lines));
    }

    [Fact]
    public void AProblemIsWrittenWithAllItsFields()
    {
        byte[] reply = ProblemReplies.Write(
            new Problem(ProblemCode.UniqueConflict, "held")
            {
                RetryAfterMs = 5,
                JobId = "j",
                Errors = [new RequestError("/a~1b", "x", "k")],
            }
        );
        Assert.True(
            JsonNode.DeepEquals(
                JsonNode.Parse(
                    """
                    {"type":"urn:raftqueue:problem:unique_conflict","title":"The unique key is held by another job","status":409,"detail":"held",
                     "code":"unique_conflict","retryAfterMs":5,"jobId":"j","errors":[{"pointer":"/a~1b","detail":"x","jobId":"k"}]}
                    """
                ),
                JsonNode.Parse(reply)
            )
        );
    }

    [Theory]
    [InlineData("abc", 2, "ab")]
    [InlineData("aä", 2, "a")]
    [InlineData("aä", 3, "aä")]
    [InlineData("😀", 3, "")]
    [InlineData("", 0, "")]
    public void TextIsTruncatedAtCharacterBoundaries(string text, int bytes, string cut) =>
        Assert.Equal(cut, Encoding.UTF8.GetString(TextRules.Truncate(Encoding.UTF8.GetBytes(text), bytes)));
}

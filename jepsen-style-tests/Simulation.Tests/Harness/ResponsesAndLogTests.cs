using RaftQueue.Checkers;
using RaftQueue.Jobs;
using static RaftQueue.Harness.Tests.HttpHistoryBuilder;

namespace RaftQueue.Harness.Tests;

/// <summary>
/// Tests that HTTP responses are compared, field by field, with the reference model at the log index of the response.
/// </summary>
public sealed class ResponsesAndLogTests
{
    private const string Mark = "00-00000000000000000000000000000001-0000000000000001-01";
    private const string Content = ",\"tags\":[],\"headers\":{\"traceparent\":\"" + Mark + "\"},\"payload\":\"p1\"";
    private const string Times = "\"createdAt\":\"1970-01-01T00:00:02.000Z\",\"runAt\":\"1970-01-01T00:00:02.000Z\"";

    private readonly ShardLogBuilder _log = new();
    private readonly HttpHistoryBuilder _history = new();

    private static string Ready =>
        $$"""{"id":"{{Job(1)}}","queue":"q","state":"ready","priority":0,"attempt":0,"maxAttempts":25,"runs":0,"version":1,{{Times}}""";

    [Fact]
    public void ResponsesThatMatchTheLogViolateNothing()
    {
        Enqueue(Ready + ",\"attempts\":[]}");
        Read(Ready + Content + ",\"attempts\":[]}");
        _history.Read(2, Response(404, "0:2", Problem("job_not_found")));
        Assert.Empty(_history.Violations(_log.Nodes));
    }

    [Theory]
    [InlineData("\"priority\":0", "\"priority\":1")]
    [InlineData("\"version\":1", "\"version\":2")]
    [InlineData("\"runs\":0", "\"failures\":1,\"runs\":0")]
    [InlineData("\"state\":\"ready\"", "\"state\":\"scheduled\"")]
    [InlineData("\"runAt\":\"1970-01-01T00:00:02.000Z\"", "\"runAt\":\"1970-01-01T00:00:02.001Z\"")]
    [InlineData("\"tags\":[]", "\"tags\":[\"a\"]")]
    [InlineData("\"runs\":0", "\"cancelRequested\":true,\"runs\":0")]
    [InlineData("0000001-01\"}", "0000002-01\"}")]
    [InlineData(
        "\"attempts\":[]",
        "\"attempts\":[{\"attempt\":1,\"worker\":\"w\",\"startedAt\":\"1970-01-01T00:00:02.000Z\",\"outcome\":\"running\"}]"
    )]
    [Trait("Category", "Long")]
    public void AReadWithOneWrongValueIsDetected(string right, string wrong)
    {
        Enqueue(Ready + ",\"attempts\":[]}");
        string job = Ready + Content + ",\"attempts\":[]}";
        Read(job.Replace(right, wrong, StringComparison.Ordinal));
        Assert.Equal(["P6"], _history.Violations(_log.Nodes));
    }

    [Fact]
    public void AStateHashThatDiffersFromTheLogIsDetected()
    {
        _log.Enqueue("\"p1\"", Mark);
        ulong hash = GroundTruth
            .Replay(
                new History([]),
                [
                    [.. _log.Nodes[1].Select(entry => entry.Bytes)],
                ]
            )
            .Shards[0]
            .StateHash;
        var none = new Dictionary<int, IReadOnlyDictionary<JobId, JobSnapshot>>();
        Assert.DoesNotContain(HistoryVerifier.Verify(new History([]), none, null, new ShardLogs(_log.Nodes, hash)), one =>
            one.Finding is not null
        );
        Assert.Contains(HistoryVerifier.Verify(new History([]), none, null, new ShardLogs(_log.Nodes, hash + 1)), one =>
            one.Finding?.Contains("state hashes to", StringComparison.Ordinal) == true
        );
    }

    [Fact]
    public void ANotFoundResponseForAnExistingJobIsDetected()
    {
        Enqueue(Ready + ",\"attempts\":[]}");
        _history.Read(1, Response(404, "0:2", Problem("job_not_found")));
        Assert.Equal(["P6"], _history.Violations(_log.Nodes));
    }

    [Fact]
    public void AWrongEnqueueResponseIsDetected()
    {
        Enqueue(Ready.Replace("\"maxAttempts\":25", "\"maxAttempts\":3", StringComparison.Ordinal) + ",\"attempts\":[]}");
        Assert.Equal(["P6"], _history.Violations(_log.Nodes));
    }

    [Fact]
    public void AnAcceptedEnqueueMissingFromTheLogIsReportedAsLost()
    {
        _log.Enqueue("\"p1\"", "another");
        _history.Enqueue(1, Response(201, "0:2", Ready + ",\"attempts\":[]}"), mark: Mark);
        Assert.Equal(["P1"], _history.Violations(_log.Nodes));
    }

    [Fact]
    public void ARejectedEnqueueInTheLogIsDetected()
    {
        _log.Enqueue("\"p1\"", Mark);
        _history.Enqueue(1, Response(503, null, Problem("no_leader")), mark: Mark);
        Assert.Equal(["P1"], _history.Violations(_log.Nodes));
    }

    [Fact]
    public void AnEnqueueWithoutAResponseIsResolvedFromTheLog()
    {
        _log.Enqueue("\"p1\"", Mark);
        Operation call = _history.Enqueue(1, RecordedResponse.None, mark: Mark);
        var history = new History(_history.Calls);
        Assert.DoesNotContain(
            HistoryVerifier.Verify(
                history,
                new Dictionary<int, IReadOnlyDictionary<JobId, JobSnapshot>>(),
                null,
                new ShardLogs(_log.Nodes)
            ),
            one => one.Finding is not null
        );
        Assert.Equal((true, 2L, 1UL), (call.FoundInLog, call.Index.Value, call.Jobs[0].Job!.Value.Sequence));
    }

    /// <summary>
    /// A lease whose client disconnected may expire instead of being revoked, because the response may already have been sent,
    /// and a history cannot show whether it was. The simulator checks that the lease is revoked in all other cases.
    /// </summary>
    [Fact]
    public void ALeaseWhoseCallerDisconnectedMayExpire()
    {
        _log.Enqueue("\"p1\"", Mark);
        Operation call = _history.Lease(RecordedResponse.None);
        _log.Lease(call.Worker);
        Assert.Empty(Findings(call.InvokedNs));
    }

    private IEnumerable<(string Property, string? Finding)> Findings(long healedNs) =>
        HistoryVerifier
            .Verify(
                new History(_history.Calls),
                new Dictionary<int, IReadOnlyDictionary<JobId, JobSnapshot>>(),
                healedNs,
                new ShardLogs(_log.Nodes)
            )
            .Where(one => one.Finding is not null && one.Property != "P11");

    private void Enqueue(string response)
    {
        int index = _log.Enqueue("\"p1\"", Mark);
        _history.Enqueue(1, Response(201, $"0:{index}", response), mark: Mark);
    }

    private void Read(string response) => _history.Read(1, Response(200, "0:2", response));
}

using System.Net;
using System.Text;
using System.Text.Json;
using RaftQueue.Client;

namespace RaftQueue.Outbox.Tests;

public sealed class RowSenderTests
{
    private OutboxRow[] _rows =
    [
        .. Enumerable.Range(1, 10).Select(i => new OutboxRow(i, $"{i}", "mail", $$"""{"payload":{{i}}}""")),
    ];

    /// <summary>The permissions of the relay's token.</summary>
    private string _session = """{"roles":["enqueue"],"queues":["billing","ma*"]}""";
    private bool _mayReadQueue = true;

    /// <summary>
    /// Errors such as a wrong cluster address or a missing token say nothing about the rows, so they must not cause rows to be
    /// rejected.
    /// </summary>
    [Theory]
    [InlineData(404, "not_found")]
    [InlineData(405, "method_not_allowed")]
    [InlineData(415, "unsupported_media_type")]
    [InlineData(401, "unauthorized")]
    public async Task ErrorsNotCausedByTheRowsLeaveThemUnchanged(int status, string code)
    {
        RaftQueueException? failure = await SendAsync(_ => (status, code));
        Assert.Equal(code, failure?.Code);
        Assert.All(_rows, row => Assert.True(row is { RejectionReason: null, IsEnqueued: false }));
    }

    [Theory]
    [InlineData("""{"roles":["enqueue"],"queues":["mai","mail-*"]}""")]
    [InlineData("""{"roles":["read","work"],"queues":["*"]}""")]
    public async Task TheRowsOfAForbiddenQueueWaitForAnotherToken(string session)
    {
        _session = session;
        Assert.Equal(403, (await SendAsync(_ => (403, "forbidden")))?.Status);
        Assert.All(_rows, row => Assert.True(row is { RejectionReason: null, IsEnqueued: false }));
    }

    /// <summary>A single job is forbidden if, for example, it depends on a job outside the token's queues.</summary>
    [Fact]
    public async Task OneForbiddenJobDoesNotBlockItsQueue()
    {
        Assert.Null(await SendAsync(jobs => jobs.Contains(7) ? (403, "forbidden") : (201, "")));
        Assert.Equal(7, _rows.Single(row => row.RejectionReason is not null).Id);
        Assert.Equal(9, _rows.Count(row => row.IsEnqueued));
    }

    [Theory]
    [InlineData("queue_full")]
    [InlineData("quota_exceeded")]
    public async Task AQueueIsFilledInOrder(string code)
    {
        int capacity = 3;
        RaftQueueException? failure = await SendAsync(jobs =>
        {
            if (jobs.Count > capacity)
                return (429, code);
            capacity -= jobs.Count;
            return (201, "");
        });
        Assert.Equal(code, failure?.Code);
        Assert.Equal([1, 2, 3], _rows.Where(row => row.IsEnqueued).Select(row => row.Id));
        Assert.All(_rows, row => Assert.Null(row.RejectionReason));
    }

    /// <summary>
    /// If the cluster rejects a batch without identifying the invalid job, the sender must find that job itself, so that the
    /// other jobs are still enqueued.
    /// </summary>
    [Fact]
    public async Task OneInvalidJobDoesNotBlockTheOthers()
    {
        Assert.Null(await SendAsync(jobs => jobs.Contains(7) ? (413, "payload_too_large") : (201, "")));
        Assert.Equal(7, _rows.Single(row => row.RejectionReason is not null).Id);
        Assert.Equal(9, _rows.Count(row => row.IsEnqueued));
    }

    /// <summary>For any set of invalid rows, each group is enqueued in order up to its first invalid row.</summary>
    [Fact]
    public async Task ARejectedRowHoldsExactlyTheLaterRowsOfItsGroup()
    {
        for (int invalid = 0; invalid < 1 << 8; invalid++)
        {
            _rows =
            [
                .. Enumerable
                    .Range(0, 8)
                    .Select(i => new OutboxRow(
                        i,
                        $"{i}",
                        "mail",
                        $$"""{"payload":{{i}}{{(i % 3 == 0 ? "" : $",\"group\":{i % 3}")}}}"""
                    )),
            ];
            var enqueued = new List<int>();
            await SendAsync(jobs =>
            {
                if (jobs.Exists(IsInvalid))
                    return (413, "payload_too_large");
                enqueued.AddRange(jobs);
                return (201, "");
            });
            Assert.Equal(Enumerable.Range(0, 8).Where(i => !IsInvalid(i) && !IsBehindInvalid(i)), enqueued);
            Assert.All(_rows, row => Assert.NotEqual(row.IsEnqueued, row.Hold is not null));
            Assert.All(_rows, row =>
                Assert.Equal(!row.IsEnqueued && !IsBehindInvalid((int)row.Id), row.RejectionReason is not null)
            );

            bool IsInvalid(int i) => (invalid & (1 << i)) != 0;
            bool IsBehindInvalid(int i) => i % 3 != 0 && i > 3 && (IsInvalid(i - 3) || IsBehindInvalid(i - 3));
        }
    }

    [Fact]
    public async Task RowsWithoutAGroupAreHeldIfTheQueueMayHaveADefaultGroup()
    {
        _mayReadQueue = false;
        Assert.Null(await SendAsync(jobs => jobs.Contains(7) ? (413, "payload_too_large") : (201, "")));
        Assert.Equal([7, 8, 9, 10], _rows.Where(row => row.Hold is not null).Select(row => row.Id));
        Assert.Contains("read role", _rows[6].RejectionReason, StringComparison.Ordinal);
    }

    /// <summary>The batch of ten rows is split into halves, and the lease is lost after the first half is enqueued.</summary>
    [Fact]
    public async Task NoRequestIsSentAfterTheLeaseIsLost()
    {
        int requests = 0;
        Assert.Null(await SendAsync(_ => ++requests == 1 ? (413, "payload_too_large") : (201, ""), () => requests < 2));
        Assert.Equal(2, requests);
        Assert.Equal([1, 2, 3, 4, 5], _rows.Where(row => row.IsEnqueued).Select(row => row.Id));
        Assert.All(_rows, row => Assert.Null(row.RejectionReason));
    }

    /// <summary>
    /// A job's <c>ref</c> is a name by which other jobs in the same request can depend on it. Outbox rows share a request only by
    /// coincidence, so one row's job must not be able to depend on another's.
    /// </summary>
    [Theory]
    [InlineData("""{"payload":0,"ref":"a"}""")]
    [InlineData("""{"payload":0,"\u0072ef":"a"}""")]
    [InlineData("""{"payload":0,"dependsOn":["#a"]}""")]
    [InlineData("""{"dependsOn":["0123",["x"],"\u0023a"],"payload":0}""")]
    [InlineData("""{"payload":0,"depends\u004fn":["#a"]}""")]
    [InlineData("""{"ref":null,"dependsOn":[],"dependsOn":["#a"]}""")]
    [InlineData("""{"payload":0,"unique":{"key":"k"},"ref":"a"}""")]
    public void ARowWithARefIsRejectedBeforeItIsBatched(string job) =>
        Assert.Contains("ref", new OutboxRow(1, "1", "mail", job).RejectionReason, StringComparison.Ordinal);

    [Theory]
    [InlineData("""{"payload":{"ref":"a","dependsOn":["#a"]},"tags":["#a"],"headers":{"ref":"a"}}""")]
    [InlineData("""{"ref":null,"dependsOn":null}""")]
    [InlineData("""{"dependsOn":["0123"],"tags":["#a"]}""")]
    public void OtherUsesOfTheWordRefAreAccepted(string job) => Assert.Null(new OutboxRow(1, "1", "mail", job).RejectionReason);

    [Fact]
    public async Task AJobWithAReferenceIsNotWrittenToTheOutbox()
    {
        using var client = new RaftQueueClient(new RaftQueueClientOptions { Servers = [new Uri("http://cluster.test")] });
        await Assert.ThrowsAsync<ArgumentException>(() =>
            new JobOutbox(client).ToTextAsync("mail", new NewJob { DependsOn = ["#a"] })
        );
    }

    private async Task<RaftQueueException?> SendAsync(
        Func<List<int>, (int Status, string Code)> respond,
        Func<bool>? holdsLease = null
    )
    {
        using var cluster = new FakeCluster(respond, _session, _mayReadQueue);
        using var client = new RaftQueueClient(
            new RaftQueueClientOptions { Servers = [new Uri("http://cluster.test")], HttpMessageHandler = cluster }
        );
        var sender = new RowSender(client, () => Task.FromResult(holdsLease?.Invoke() ?? true));
        return await sender.TrySendAsync(_rows, CancellationToken.None, CancellationToken.None);
    }

    /// <summary>Responds to each batch request with the result of a callback that receives the batch's payloads.</summary>
    private sealed class FakeCluster(Func<List<int>, (int Status, string Code)> respond, string session, bool mayReadQueue)
        : HttpMessageHandler
    {
        protected override async Task<HttpResponseMessage> SendAsync(
            HttpRequestMessage request,
            CancellationToken cancellationToken
        )
        {
            if (request.RequestUri!.AbsolutePath == "/v1/session")
                return new HttpResponseMessage(HttpStatusCode.OK) { Content = new StringContent(session) };
            if (request.Method == HttpMethod.Get)
                return mayReadQueue ? Response(404, "queue_not_found") : Response(403, "forbidden");
            using JsonDocument batch = JsonDocument.Parse(await request.Content!.ReadAsStringAsync(cancellationToken));
            (int status, string code) = respond([
                .. batch.RootElement.GetProperty("jobs").EnumerateArray().Select(job => job.GetProperty("payload").GetInt32()),
            ]);
            return Response(status, code);
        }

        private static HttpResponseMessage Response(int status, string code) =>
            new((HttpStatusCode)status)
            {
                Content = new StringContent($$"""{"code":"{{code}}","detail":"why"}""", Encoding.UTF8, "application/json"),
            };
    }
}

using System.Collections.Concurrent;
using System.Diagnostics;
using System.Globalization;
using System.Text.Json;

namespace RaftQueue.Client.Tests;

/// <summary>Checks that concurrent calls are batched into shared requests, transparently to the callers.</summary>
public sealed class SharedRequestTests
{
    /// <summary>
    /// Holds responses until it is opened, so that calls accumulate. Rejects every request that contains a job with the payload
    /// "bad", "later" or "foreign".
    /// </summary>
    private sealed class Gate : DelegatingHandler
    {
        private int _count;
        private readonly TaskCompletionSource _open = new(TaskCreationOptions.RunContinuationsAsynchronously);

        /// <param name="reject">Returns an additional rejection for a request, or null.</param>
        public Gate(Func<FakeRequest, HttpResponseMessage?>? reject = null)
            : base(new FakeServers(request => reject?.Invoke(request) ?? Respond(request))) { }

        public RaftQueueClient Client =>
            new(
                new RaftQueueClientOptions
                {
                    Servers = [FakeServers.First],
                    HttpMessageHandler = this,
                    RequestTimeout = TimeSpan.FromDays(1),
                    MaxBatchWait = LosesFirst ? TimeSpan.FromMilliseconds(10) : Timeout.InfiniteTimeSpan,
                }
            );

        public ConcurrentQueue<FakeRequest> Requests => ((FakeServers)InnerHandler!).Requests;

        public int Count => _count;

        public void Open() => _open.SetResult();

        /// <summary>Whether the first request never gets a response, as on a connection that a firewall has dropped.</summary>
        public bool LosesFirst { get; init; }

        protected override async Task<HttpResponseMessage> SendAsync(
            HttpRequestMessage request,
            CancellationToken cancellationToken
        )
        {
            if (Interlocked.Increment(ref _count) == 1 && LosesFirst)
                await Task.Delay(Timeout.InfiniteTimeSpan, cancellationToken);
            await _open.Task.WaitAsync(cancellationToken);
            return await base.SendAsync(request, cancellationToken);
        }

        private static HttpResponseMessage Respond(FakeRequest request)
        {
            if (request.Body.Contains("\"bad\"", StringComparison.Ordinal))
                return FakeServers.Problem(409, "unique_conflict");
            if (request.Body.Contains("\"later\"", StringComparison.Ordinal))
                return FakeServers.Problem(501, "not_implemented");
            if (request.Body.Contains("\"foreign\"", StringComparison.Ordinal))
                return FakeServers.Problem(403, "forbidden");
            JsonElement body = JsonElement.Parse(request.Body);
            if (!body.TryGetProperty("jobs", out JsonElement jobs))
                return FakeServers.Json(201, Reply(body));
            return FakeServers.Json(201, $$"""{"jobs":[{{string.Join(',', jobs.EnumerateArray().Select(Reply))}}]}""");
        }

        private static string Reply(JsonElement job) =>
            $$"""{"id":{{job.GetProperty("payload").GetRawText()}},"state":"ready"}""";
    }

    [Fact]
    public async Task ManyCallersShareFewRequestsAndEachGetsItsOwnResult()
    {
        var gate = new Gate();
        using RaftQueueClient client = gate.Client;
        var calls = new Task<EnqueuedJob>[500];
        Parallel.For(0, calls.Length, i => calls[i] = client.EnqueueAsync("q", $"job{i}"));
        gate.Open();
        EnqueuedJob[] jobs = await Task.WhenAll(calls);
        Assert.Equal(Enumerable.Range(0, 500).Select(i => $"job{i}"), jobs.Select(job => job.Id));
        Assert.Equal(500, gate.Requests.Sum(CountJobs));
        Assert.Equal(2, gate.Requests.Count);
        Assert.Equal(gate.Requests.Count, gate.Requests.Select(request => request.Key).Distinct().Count());
    }

    [Fact]
    public async Task ARequestThatHangsDoesNotHoldUpTheNext()
    {
        var gate = new Gate { LosesFirst = true };
        gate.Open();
        using RaftQueueClient client = gate.Client;
        Task<EnqueuedJob> lost = client.EnqueueAsync("q", "lost");
        Assert.Equal("next", (await client.EnqueueAsync("q", "next").WaitAsync(TimeSpan.FromSeconds(60))).Id);
        Assert.False(lost.IsCompleted);
    }

    [Theory]
    [InlineData("bad", "unique_conflict")]
    [InlineData("later", "not_implemented")]
    [InlineData("foreign", "forbidden")]
    public async Task OneCallersRejectionDoesNotAffectOthers(string payload, string code)
    {
        var gate = new Gate();
        using RaftQueueClient client = gate.Client;
        Task<EnqueuedJob>[] calls =
        [
            .. Enumerable.Range(0, 40).Select(i => client.EnqueueAsync("q", i == 17 ? payload : $"job{i}")),
        ];
        gate.Open();
        RaftQueueException rejected = await Assert.ThrowsAsync<RaftQueueException>(() => calls[17]);
        Assert.Equal(code, rejected.Code);
        for (int i = 0; i < 40; i++)
        {
            if (i != 17)
                Assert.Equal($"job{i}", (await calls[i]).Id);
        }
    }

    /// <summary>
    /// A shard rejects all its acks if one is forbidden. That fails the request, unless another shard has accepted its acks. The
    /// shard of a lease token is its number modulo the number of shards.
    /// </summary>
    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public async Task AForbiddenAckDoesNotAffectOthers(int shards)
    {
        var gate = new Gate(request =>
        {
            int[] tokens =
            [
                .. JsonElement
                    .Parse(request.Body)
                    .GetProperty("acks")
                    .EnumerateArray()
                    .Select(ack => int.Parse(ack.GetProperty("token").GetString()!, CultureInfo.InvariantCulture)),
            ];
            bool IsRejected(int token) => tokens.Contains(17) && token % shards == 17 % shards;
            IEnumerable<string> results = tokens.Select(token =>
                IsRejected(token)
                    ? $$"""{"token":"{{token}}","status":"invalid","code":"forbidden"}"""
                    : $$"""{"token":"{{token}}","status":"ok"}"""
            );
            return tokens.All(IsRejected)
                ? FakeServers.Problem(403, "forbidden")
                : FakeServers.Json(200, $$"""{"results":[{{string.Join(',', results)}}]}""");
        });
        using RaftQueueClient client = gate.Client;
        Task<LeaseResult>[] calls = [.. Enumerable.Range(0, 40).Select(i => client.Leases.AckAsync($"{i}"))];
        gate.Open();
        foreach (int i in Enumerable.Range(0, 40).Where(i => i != 17))
            Assert.Equal(($"{i}", LeaseStatus.Ok), ((await calls[i]).Token, (await calls[i]).Status));
        Assert.Equal("forbidden", (await Assert.ThrowsAsync<RaftQueueException>(() => calls[17])).Code);
    }

    [Theory]
    [InlineData(401, "unauthorized")]
    [InlineData(429, "too_many_queues")]
    public async Task ARejectionThatNoJobCausedIsNotRepeatedForEachJob(int status, string code)
    {
        var gate = new Gate(_ => FakeServers.Problem(status, code));
        using RaftQueueClient client = gate.Client;
        Task<EnqueuedJob>[] calls = [.. Enumerable.Range(0, 40).Select(i => client.EnqueueAsync("q", $"job{i}"))];
        gate.Open();
        foreach (Task<EnqueuedJob> call in calls)
            Assert.Equal(code, (await Assert.ThrowsAsync<RaftQueueException>(() => call)).Code);
        Assert.Equal(2, gate.Requests.Count); // the first call, and the batch of all others
    }

    /// <summary>
    /// The server rejects a whole batch that does not fit into a queue. The calls that would have succeeded separately must still
    /// succeed.
    /// </summary>
    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    [InlineData(100)]
    [InlineData(256)]
    public async Task AnAlmostFullQueueAcceptsTheEarliestJobs(int capacity)
    {
        int free = capacity;
        var gate = new Gate(request =>
        {
            int jobs = CountJobs(request);
            if (jobs > free)
                return FakeServers.Problem(429, "queue_full");
            free -= jobs;
            return null;
        });
        using RaftQueueClient client = gate.Client;
        Task<EnqueuedJob>[] calls = [.. Enumerable.Range(0, 1 + 256).Select(i => client.EnqueueAsync("q", $"job{i}"))];
        gate.Open();
        for (int i = 0; i < capacity; i++)
            Assert.Equal($"job{i}", (await calls[i]).Id);
        foreach (Task<EnqueuedJob> call in calls[capacity..])
            Assert.Equal("queue_full", (await Assert.ThrowsAsync<RaftQueueException>(() => call)).Code);
    }

    /// <summary>A queue with <c>onFull: wait</c> rejects a batch that is larger than its <c>maxJobs</c> immediately.</summary>
    [Fact]
    public async Task CallsWaitForSpaceAlthoughTheirBatchIsLargerThanTheQueue()
    {
        var gate = new Gate(request =>
            CountJobs(request) > 4 || request.Uri.Query == "?waitMs=0" ? FakeServers.Problem(429, "queue_full") : null
        );
        using RaftQueueClient client = gate.Client;
        Task<EnqueuedJob>[] calls = [.. Enumerable.Range(0, 10).Select(i => client.EnqueueAsync("q", $"job{i}"))];
        gate.Open();
        Assert.Equal(Enumerable.Range(0, 10).Select(i => $"job{i}"), (await Task.WhenAll(calls)).Select(job => job.Id));
    }

    /// <summary>The first attempt may still be applied, so sending its jobs under new keys could enqueue them twice.</summary>
    [Fact]
    public async Task ABatchWithAnUnknownOutcomeIsNotSplit()
    {
        int attempts = 0;
        var gate = new Gate(request =>
            CountJobs(request) == 1 ? null
            : ++attempts == 1 ? FakeServers.Problem(504, "outcome_unknown")
            : FakeServers.Problem(429, "queue_full")
        );
        using RaftQueueClient client = gate.Client;
        Task<EnqueuedJob>[] calls = [.. Enumerable.Range(0, 5).Select(i => client.EnqueueAsync("q", $"job{i}"))];
        gate.Open();
        foreach (Task<EnqueuedJob> call in calls[1..])
            Assert.True((await Assert.ThrowsAsync<RaftQueueException>(() => call)).IsOutcomeUnknown);
        Assert.Equal(2, gate.Requests.Select(request => request.Key).Distinct().Count()); // the first call, and the batch
    }

    [Theory]
    [InlineData("queue_full")]
    [InlineData("quota_exceeded")]
    public async Task ADuplicateOfAUniqueJobSucceedsAlthoughTheQueueIsFull(string code)
    {
        var gate = new Gate(request =>
            request.Body.Contains("\"new\"", StringComparison.Ordinal) ? FakeServers.Problem(429, code) : null
        );
        using RaftQueueClient client = gate.Client;
        Task<EnqueuedJob>[] others = [.. Enumerable.Range(0, 10).Select(_ => client.EnqueueAsync("q", "new"))];
        Task<EnqueuedJob> duplicate = client.EnqueueAsync("q", "duplicate"); // as with uniqueBy, only the server knows
        gate.Open();
        Assert.Equal("duplicate", (await duplicate).Id);
        foreach (Task<EnqueuedJob> call in others)
            await Assert.ThrowsAsync<RaftQueueException>(() => call);
    }

    /// <summary>
    /// A job's <c>ref</c> is a name by which other jobs in the same request can depend on it. If such calls were batched into one
    /// request, one caller's job could depend on another caller's.
    /// </summary>
    [Fact]
    public async Task AJobWithARefOrAReferenceSharesNoRequest()
    {
        var gate = new Gate();
        using RaftQueueClient client = gate.Client;
        Task[] calls =
        [
            client.EnqueueAsync("q", "first"),
            client.EnqueueAsync("q", "named", new() { Ref = "a" }),
            client.EnqueueAsync("q", "dependent", new() { DependsOn = ["#a"] }),
            client.EnqueueAsync("q", "last"),
        ];
        gate.Open();
        await Task.WhenAll(calls);
        foreach (string text in new[] { "\"ref\"", "#a" })
        {
            FakeRequest request = Assert.Single(gate.Requests, request => request.Body.Contains(text, StringComparison.Ordinal));
            Assert.DoesNotContain("\"jobs\"", request.Body, StringComparison.Ordinal);
        }
    }

    [Fact]
    public async Task ACallThatIsCancelledBeforeItIsSentIsNotSent()
    {
        var gate = new Gate();
        using RaftQueueClient client = gate.Client;
        Task<EnqueuedJob> first = client.EnqueueAsync("q", "first");
        await UntilAsync(() => gate.Count == 1);
        using var cancel = new CancellationTokenSource();
        Task<EnqueuedJob> cancelled = client.EnqueueAsync("q", "cancelled", cancellationToken: cancel.Token);
        Task<EnqueuedJob> last = client.EnqueueAsync("q", "last");
        await cancel.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => cancelled);
        gate.Open();
        await Task.WhenAll(first, last);
        Assert.DoesNotContain(gate.Requests, request => request.Body.Contains("cancelled", StringComparison.Ordinal));
    }

    [Fact]
    public async Task EachJobCarriesTheSpanOfItsOwnCaller()
    {
        var gate = new Gate();
        using RaftQueueClient client = gate.Client;
        var ids = new List<string>();
        var calls = new List<Task>();
        for (int i = 0; i < 10; i++)
        {
            using Activity span = new Activity("test").SetIdFormat(ActivityIdFormat.W3C).Start();
            ids.Add(span.Id!);
            calls.Add(client.EnqueueAsync("q", i.ToString(System.Globalization.CultureInfo.InvariantCulture)));
        }

        gate.Open();
        await Task.WhenAll(calls);
        string all = string.Concat(gate.Requests.Select(request => request.Body));
        Assert.All(ids, id => Assert.Contains($"\"traceparent\":\"{id}\"", all, StringComparison.Ordinal));
    }

    private static int CountJobs(FakeRequest request) => request.Body.Split("payload").Length - 1;

    private static async Task UntilAsync(Func<bool> condition)
    {
        using var timeout = new CancellationTokenSource(TimeSpan.FromSeconds(60));
        while (!condition())
            await Task.Delay(5, timeout.Token);
    }
}

using System.Text;

namespace RaftQueue.Client.Tests;

/// <summary>Checks that callers cannot observe the buffers, timers and values that jobs share to save memory.</summary>
public sealed class SharedStateTests
{
    private static readonly TimeSpan TestTimeout = TimeSpan.FromSeconds(30);

    [Fact]
    public void ACopyOfAJobChangesOnlyTheAssignedMembers()
    {
        var plain = new JobInfo { Id = "a", Queue = "q" };
        JobInfo full = plain with { Group = "g", Reason = "limit", Tags = ["t"], Result = JsonText.Parse("1") };
        JobInfo cleared = full with { Group = null, Reason = null, Tags = [], Result = null };
        Assert.Equal((null, null, 0, null), (plain.Group, plain.Reason, plain.Tags.Count, plain.Result?.Text));
        Assert.Equal(("g", "limit", 1, "1"), (full.Group, full.Reason, full.Tags.Count, full.Result?.Text));
        Assert.NotEqual(plain, full);
        Assert.Equal(plain, cleared);
        Assert.Equal(plain.GetHashCode(), cleared.GetHashCode());
    }

    [Fact]
    public void AReceivedPayloadEqualsItsText()
    {
        const string Text = "\"ä\\u00e4\"";
        byte[] body = Encoding.UTF8.GetBytes($$"""{"jobs":[{"id":"a","queue":"q","payload":{{Text}}}]}""");
        JsonText payload = ReplyReader.Leased(body).Jobs[0].Payload!.Value;
        Array.Clear(body); // The response buffer is reused.
        Assert.Equal("ää", payload.To<string>());
        Assert.Equal("ää", payload.To(ClientJson.Default.String));
        Assert.Equal((Text, false), (payload.Text, payload.IsNull));
        Assert.Equal(JsonText.Parse(Text), payload);
        Assert.Equal(JsonText.Parse(Text).GetHashCode(), payload.GetHashCode());
    }

    [Fact]
    public void AResultHasTheTokenThatTheServerSent()
    {
        byte[] body =
            """{"results":[{"token":"b","status":"ok"},{"token":"a","status":"ok"},{"token":"c","status":"ok"}]}"""u8.ToArray();
        Assert.Equal(["b", "a", "c"], ReplyReader.Results(body, ["a", "b"]).Select(result => result.Token));
    }

    /// <summary>An HTTP handler may still be writing the body of an abandoned attempt when a later attempt succeeds.</summary>
    [Fact]
    public async Task ABodyThatIsStillBeingWrittenIsNotReused()
    {
        var stream = new DelayedStream();
        RequestBody body = RequestBody.Serialize("first", ClientJson.Relaxed.String);
        Task writing = body.WriteToAsync(stream, CancellationToken.None);
        body.Release();
        RequestBody.Serialize("other", ClientJson.Relaxed.String);
        stream.Resume.SetResult();
        await writing;
        Assert.Equal("\"first\"", Encoding.UTF8.GetString(stream.ToArray()));
    }

    [Fact]
    public async Task AReleasedBodyCannotBeWritten()
    {
        RequestBody body = RequestBody.Serialize("first", ClientJson.Relaxed.String);
        body.Release();
        await Assert.ThrowsAsync<ObjectDisposedException>(() => body.WriteToAsync(Stream.Null, CancellationToken.None));
    }

    [Fact]
    public async Task SlowJobsAreExtendedAfterOthersOfTheirResponseHaveFinished()
    {
        var queue = new FakeQueue("\"quick\"", "\"slow\"", "\"quick\"", "\"slow\"");
        using RaftQueueClient client = queue.Servers.Client();
        var options = new WorkerOptions
        {
            Queues = ["q"],
            Concurrency = 4,
            StopWhenEmpty = true,
            ExtendInterval = TimeSpan.FromMilliseconds(100),
        };
        await new Worker(client, options, async (run, cancellationToken) =>
        {
            while (
                run.Job.Payload?.Text == "\"slow\""
                && !queue.Calls("extend").Any(extend => extend.GetProperty("token").ValueEquals(run.Token))
            )
                await Task.Delay(5, cancellationToken);
            return JobOutcome.Done();
        }).RunAsync(CancellationToken.None).WaitAsync(TestTimeout);
        Assert.Equal(4, queue.Calls("ack").Count);
    }

    private sealed class DelayedStream : MemoryStream
    {
        public TaskCompletionSource Resume { get; } = new();

        public override async ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default)
        {
            await Resume.Task;
            Write(buffer.Span);
        }
    }
}

using System.Collections.Concurrent;
using RaftQueue.Faktory;
using RaftQueue.Faktory.Commands;
using RaftQueue.JobService;
using RaftQueue.Server.Tests.Shards;
using RaftQueue.Sqs;

namespace RaftQueue.Server.Tests.JobServices;

/// <summary>Stops a node after a protocol has leased a job, and before it has taken its next step.</summary>
public sealed class DeliveryAtStopTests
{
    [Theory]
    [InlineData(60, 5, 5_000, true, 60)]
    [InlineData(7200, 5, 5_000, true, 7200)]
    // Without time to drain, the extension fails. The job is withheld only if it could otherwise run twice at once.
    [InlineData(7200, 5, 0, false, 1800)]
    [InlineData(7200, 0, 0, true, 1800)]
    [InlineData(60, 5, 0, true, 1800)]
    public void AFaktoryJobGetsItsReservation(int reserveFor, int retry, int drainMs, bool isDelivered, int leaseSeconds)
    {
        SynchronizationContext.SetSynchronizationContext(null);
        using var node = new VirtualNode(shards: 1);
        var limits = new FaktoryLimits
        {
            ArgumentBytes = 1000,
            BatchBytes = 1000,
            BatchJobs = 1,
        };
        using var frontEnd = new FaktoryFrontEnd(RequestsOf(node), node.Time, limits, password: null, node.Server.Stopping);
        string job =
            $$"""{"jid":"stopping-1","jobtype":"t","args":[],"queue":"q","reserve_for":{{reserveFor}},"retry":{{retry}}}""";
        node.Complete(PushHandler.PushAsync(Command(job)));

        ReadOnlyMemory<byte> fetched = StopAfterTheLease(node, drainMs, () => FetchHandler.FetchAsync(Command("q")));
        Assert.Equal(isDelivered, fetched.Span.IndexOf("stopping-1"u8) >= 0);
        var expiresAt = (DateTimeOffset)node.Ok("GET /v1/jobs").Json["jobs"]![0]!["lease"]!["expiresAt"]!;
        Assert.Equal(leaseSeconds * 1000, expiresAt.ToUnixTimeMilliseconds() - VirtualNode.StartMs);

        CommandContext Command(string text) => new(frontEnd, Caller.Administrator, [], Encoding.UTF8.GetBytes(text), default);
    }

    [Fact]
    public void ALeasedSqsMessageIsDelivered()
    {
        SynchronizationContext.SetSynchronizationContext(null);
        using var node = new VirtualNode(shards: 1);
        node.Ok("POST /v1/queues/q/jobs", """{"payload":"stopping-1"}""");
        var limits = new SqsLimits
        {
            MessageBytes = 1000,
            Messages = 1,
            ReceivedBytes = 1000,
            WaitMs = 1000,
            MinLeaseMs = 100,
            MaxLeaseMs = 60_000,
        };
        var request = new SqsRequest
        {
            Target = "AmazonSQS.ReceiveMessage",
            Body = """{"QueueUrl":"http://localhost/000000000000/q"}"""u8.ToArray(),
            BaseAddress = "http://localhost",
            RequestId = "1",
            Caller = Caller.Administrator,
        };
        var frontEnd = new SqsFrontEnd(RequestsOf(node), limits);
        SqsReply reply = StopAfterTheLease(node, drainMs: 5_000, () => frontEnd.HandleAsync(request, default));
        Assert.Contains("stopping-1", Encoding.UTF8.GetString(reply.Body.Span), StringComparison.Ordinal);
    }

    private static RetryingRequests RequestsOf(VirtualNode node) => new(node.Server.Services, node.Time, node.Server.Stopping);

    /// <summary>Runs the node for 100 ms before each step of the call, and restarts it after the stop.</summary>
    private static T StopAfterTheLease<T>(VirtualNode node, int drainMs, Func<Task<T>> call)
    {
        var steps = new ManualContext();
        Task<T>? result = null;
        Task? stopped = null;
        steps.Post(_ => result = call(), null);
        for (int round = 0; result is not { IsCompleted: true } || stopped is not { IsCompleted: true }; round++)
        {
            Assert.True(round < 40, "The call and the stop must end before the drain time does.");
            steps.RunNext();
            RunNode();
            if (stopped is not null || node.Send("GET /v1/jobs?state=leased").Json["jobs"]!.AsArray().Count == 0)
                continue;
            node.Server.BeginStop();
            stopped = node.Server.Node.StopAsync(TimeSpan.FromMilliseconds(drainMs));
            RunNode();
        }

        node.Restart();
        return node.Complete(result);

        void RunNode()
        {
            long until = node.Time.MonotonicMicroseconds + 100_000;
            node.Time.RunUntil(() => node.Time.MonotonicMicroseconds >= until);
        }
    }

    private sealed class ManualContext : SynchronizationContext
    {
        private readonly ConcurrentQueue<Action> _posted = new();

        public override void Post(SendOrPostCallback d, object? state) => _posted.Enqueue(() => d(state));

        public void RunNext()
        {
            SetSynchronizationContext(this);
            if (_posted.TryDequeue(out Action? next))
                next();
            SetSynchronizationContext(null);
        }
    }
}

using System.Text;
using RaftQueue.Checkers;
using RaftQueue.Jobs;
using RaftQueue.Jobs.Views;
using RaftQueue.JobService;
using RaftQueue.MessagePack;
using RaftQueue.Primitives;
using RaftQueue.Runtime;
using RaftQueue.TestKit;

namespace RaftQueue.Simulation;

/// <summary>
/// Checks P23: each order's handler receives its three messages once and in order, and no job waits although its message exists.
/// The messages arrive early, late or twice, while workers and leaders are killed and an operator edits the orders. The timeouts
/// of the waits never pass.
/// </summary>
internal sealed class MessageRun(ulong seed) : IDisposable
{
    private const int Orders = 40;
    private const string Payloads = "123";
    private const long LeaseMs = 1_000;

    private static readonly byte[] Name = [.. "update"u8];

    private readonly SimulatedCluster _cluster = new(3, ShardsOf(seed), seed);
    private readonly SplitMix64 _random = new(seed);
    private readonly List<(Func<bool> IsOver, TaskCompletionSource Ended)> _waits = [];

    private long NowMs => _cluster.Clock.MonotonicMicroseconds / 1000;

    public static RunVerdict Check(ulong seed)
    {
        using var run = new MessageRun(seed);
        var findings = new Findings(_ => run._cluster.History);
        run._cluster.AfterStep = new ClusterWatch(run._cluster, ShardsOf(seed), findings).AfterStep;
        findings.Try(run.Execute);
        return new RunVerdict(findings.All, findings.Report);
    }

    /// <summary>Returns null, or the report of a failure.</summary>
    public static string? FindFailure(ulong seed) =>
        Check(seed) is { Failed: true } verdict
            ? $"FAILED  messages {seed}: {verdict.Headline}\n"
                + $"replay: dotnet run -c Release --project jepsen-style-tests/Simulation -- --messages 1 --replay {seed}\n"
                + verdict.Describe()
            : null;

    public void Dispose() => _cluster.Dispose();

    private static int ShardsOf(ulong seed) => seed % 2 == 0 ? 4 : 1;

    private static string QueueOf(int number) => $"orders{number % 4}";

    private void Execute()
    {
        _cluster.StartAll();
        _cluster.RunUntil(() => _cluster.Nodes.TrueForAll(node => node.Node!.IsReady), "the cluster starts");
        JobId[] orders = [.. Enumerable.Range(0, Orders).Select(Enqueue)];
        Task[] senders = [.. orders.Select(SendAndCheckAsync)];
        Task[] all = [.. senders, KillLeadersAsync(), .. Enumerable.Range(0, 8).Select(number => WorkAsync(QueueOf(number)))];
        for (long endMs = NowMs + 1_800_000; !senders.All(sender => sender.IsCompletedSuccessfully); )
        {
            if (Array.Find(all, task => task.IsFaulted) is { } faulted)
                faulted.GetAwaiter().GetResult();
            Require.That(NowMs < endMs, "P23: all orders finish");
            _cluster.RunFor(5);
            foreach (var wait in _waits.FindAll(wait => wait.IsOver()))
            {
                _waits.Remove(wait);
                wait.Ended.SetResult();
            }
        }
    }

    private JobId Enqueue(int number)
    {
        CommandOutcome outcome = _cluster.Enqueue(_cluster[1], QueueOf(number), "0");
        List<JobId> ids = [];
        Checkers.Model.ResultText.Of(CommandType.Enqueue, single: true, outcome.Result.Span, ids);
        return ids.Single() with { Shard = outcome.Shard };
    }

    private async Task KillLeadersAsync()
    {
        for (int kills = 0; kills < 6; kills++)
        {
            await PauseAsync(maxMs: 2_000);
            if (_cluster.Leader((int)_random.NextBelow(ShardsOf(seed))) is not { } leader)
                continue;
            _cluster.Crash(leader, CrashMode.ProcessDeath, silently: _random.NextBelow(2) == 0);
            await PauseAsync(maxMs: 1_000);
            _cluster.Start(leader);
        }
    }

    private async Task SendAndCheckAsync(JobId id)
    {
        foreach (char payload in Payloads)
        {
            var message = new NewJobMessage(Name, [(byte)payload], Key: [(byte)payload], UniqueKey: []);
            for (long copies = 1 + _random.NextBelow(2); copies > 0; copies--)
            {
                await PauseAsync(maxMs: _random.NextBelow(2) == 0 ? 200 : 4_000);
                MessageOutcome sent = await CallAsync(
                    node => new MessageService(node, lists: null!).SendAsync(Caller.Anonymous, id, message, key: null),
                    result => result.Outcome is { Kind: OutcomeKind.Applied, Code: not ResultCode.DuplicateRequest }
                );
                Require.That(sent.Outcome.Code == ResultCode.Ok, $"P23: message {payload} to {id} was {sent.Outcome.Code}");
            }

            if (_random.NextBelow(3) == 0)
                await CallAsync(node => EditAsync(node, id, payload), _ => true);
        }

        Order order;
        while (!(order = await ReadAsync(id)).State.IsFinished())
            await PauseAsync(maxMs: 1_000);
        Require.That(order.Result == Payloads, $"P23: the {order.State} job {id} has received '{order.Result}'");
        JobOutcome retry = await CallAsync(
            node => new JobsService(node).RetryAsync(Caller.Anonymous, id, ifVersion: null, key: null),
            result => result.Outcome is { Kind: OutcomeKind.Applied, Code: not ResultCode.DuplicateRequest }
        );
        Require.That(retry.Outcome.Code == ResultCode.HasMessages, $"P23: a plain retry of {id} was {retry.Outcome.Code}");
    }

    /// <summary>Changes the payload without asking for a deletion, so the messages must survive any outcome.</summary>
    private async Task<JobOutcome> EditAsync(Node node, JobId id, char payload)
    {
        using var buffer = new PooledBuffer();
        var choice = (MessageChoice)_random.NextBelow(2);
        var values = new JobSpec { PayloadKind = PayloadKind.Json, Payload = [(byte)payload] };
        var change = new JobChange(buffer, key: null, id, ifVersion: null, ChangedFields.Payload, values, choice);
        return await new JobsService(node).ChangeAsync(Caller.Anonymous, change);
    }

    private async Task WorkAsync(string queue)
    {
        byte[] name = Encoding.UTF8.GetBytes(queue);
        var request = new LeaseSegment(QueueName.ShardOf(name, ShardsOf(seed)), TestCommands.Lease(name, maxJobs: 1, LeaseMs));
        while (true)
        {
            CommandOutcome granted = await CallAsync(
                node => node.LeaseAsync([request], waitMs: 500, default).AsTask(),
                outcome => outcome is { Kind: OutcomeKind.Applied, Code: ResultCode.Ok }
            );
            (JobId id, ulong fence, _) = TestCommands.Grants(granted)[0];
            await HandleAsync(new LeaseToken(id, fence));
        }
    }

    /// <summary>Follows the clients' protocol. The resume state consists of the received payloads.</summary>
    private async Task HandleAsync(LeaseToken lease)
    {
        // The worker is killed before one in 20 of its calls.
        while (_random.NextBelow(20) > 0)
        {
            Order order = await ReadAsync(lease.Job);
            await PauseAsync(maxMs: 100);
            LeaseVerb verb =
                order.Received.Length == Payloads.Length ? LeaseVerb.Ack
                : order.Received.Length < order.Messages.Length ? LeaseVerb.Extend
                : LeaseVerb.Release;
            LeaseVerbResults results = await CallAsync(node => ReportAsync(node, lease, verb, order), _ => true);
            if (verb != LeaseVerb.Extend || !results.AreOk)
                return;
        }
    }

    private async Task<LeaseVerbResults> ReportAsync(Node node, LeaseToken lease, LeaseVerb verb, Order order)
    {
        int index = order.Received.Length;
        using var batch = new LeaseVerbBatch(verb, ShardsOf(seed), key: null);
        LeaseUpdate update = verb switch
        {
            LeaseVerb.Ack => new() { Json = Encoding.UTF8.GetBytes(order.Received) },
            LeaseVerb.Release => new()
            {
                Job = new() { DelayMs = 86_400_000 },
                AwaitMessage = new(Name, index),
            },
            _ => new()
            {
                LeaseMs = LeaseMs,
                Resume = new() { State = Encoding.UTF8.GetBytes(order.Received + order.Messages[index]), Sequence = index },
            },
        };
        batch.Add(Encoding.UTF8.GetBytes(lease.ToString()), update);
        return await new LeaseService(node).FinishAsync(Caller.Anonymous, batch);
    }

    /// <summary>Reads a job together with its messages, and checks that it does not sleep past one.</summary>
    private async Task<Order> ReadAsync(JobId id)
    {
        ReadOutcome read = await CallAsync(
            node =>
                node.ReadAsync(id.Shard, ReadConsistency.Linearizable, id, static (store, job, into) =>
                        store.TryWriteJob(job, withPayload: true, new(into)) && store.TryWriteMessages(job, new(Name, 0), into)
                    )
                    .AsTask(),
            outcome => outcome.Decided
        );
        var reader = new MessagePackReader(read.Result.Span);
        Require.That(JobView.TryRead(ref reader, out JobView view), $"P23: job {id} exists");
        var messages = new StringBuilder();
        while (MessageView.TryRead(ref reader, out MessageView message))
            messages.Append(Encoding.UTF8.GetString(message.Payload));
        var order = new Order(
            view.State,
            $"{messages}",
            Encoding.UTF8.GetString(view.ResumeState),
            Encoding.UTF8.GetString(view.Result)
        );
        Require.That(Payloads.StartsWith(order.Messages, StringComparison.Ordinal), $"P23: job {id} has the messages {messages}");
        bool sleeps = view.State == JobState.Scheduled && view.RunAtMs - view.CreatedAtMs > 3_600_000;
        Require.That(!sleeps || order.Received == order.Messages, $"P23: job {id} waits although its message exists: {order}");
        return order;
    }

    /// <summary>Repeats a call on random nodes until it is decided. A call to a node that crashes never completes.</summary>
    private async Task<T> CallAsync<T>(Func<Node, Task<T>> send, Func<T, bool> isDecided)
    {
        for (; ; await PauseAsync(maxMs: 100))
        {
            SimulatedNode target = _cluster.Nodes[(int)_random.NextBelow(_cluster.Nodes.Count)];
            if (target.Node is not { } node)
                continue;
            Task<T> call = send(node);
            await UntilAsync(() => call.IsCompleted || target.Node != node);
            if (call.IsCompleted && isDecided(await call))
                return await call;
        }
    }

    private Task PauseAsync(long maxMs)
    {
        long endMs = NowMs + _random.NextBelow(maxMs);
        return UntilAsync(() => NowMs >= endMs);
    }

    private Task UntilAsync(Func<bool> isOver)
    {
        _waits.Add((isOver, new TaskCompletionSource()));
        return _waits[^1].Ended.Task;
    }

    private sealed record Order(JobState State, string Messages, string Received, string Result);
}

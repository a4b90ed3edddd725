using System.Text;
using RaftQueue.Checkers;
using RaftQueue.Checkers.Model;
using RaftQueue.Jobs;
using RaftQueue.Primitives;
using RaftQueue.Runtime;

namespace RaftQueue.Simulation;

internal sealed partial class ClientRequests
{
    private const string RatedLimit = "rated";

    private static readonly string[] NamedLimits = ["stripe", RatedLimit, "customer:1", "customer:2", "unset"];

    private string[] SomeLimits()
    {
        string[] names = [.. NamedLimits.Where(_ => OneIn(4))];
        return names.Length > 0 ? names : [NamedLimits[(int)_random.NextBelow(NamedLimits.Length)]];
    }

    /// <summary>Sets a named limit in one shard only. A real server sends the command to every shard.</summary>
    private ClientCall PutNamedLimit()
    {
        Operation operation = New(OperationKind.PutLimit, AnyQueue(), key: OneIn(4) ? OwnKey : null);
        string name = Workload.LimitSettings[(int)_random.NextBelow(Workload.LimitSettings.Count)];
        bool isRated = name == RatedLimit;
        long? concurrency =
            OneIn(4) ? null
            : OneIn(6) ? 0
            : 1 + _random.NextBelow(3);
        // The rate limit varies little and is never removed, so that the expected results do not depend on how long the store
        // remembers the usage under an earlier rate.
        RateLimit? rate = isRated ? new RateLimit(4 + _random.NextBelow(2), 800, 1 + _random.NextBelow(3)) : null;
        return Submit(
            operation,
            ClientCommands.PutLimit(operation, name, !isRated && OneIn(5) ? null : new Limit(concurrency, rate))
        );
    }

    private string AnyLimited() => Workload.Limited[(int)_random.NextBelow(Workload.Limited.Count)];

    private ClientCall Limit()
    {
        if (workload.HasNamedLimits && OneIn(2))
            return PutNamedLimit();
        if (OneIn(2))
            return PutLimits();
        if (OneIn(6))
            return DeleteQueue();
        OperationKind kind = OneIn(3) ? OperationKind.Pause : OperationKind.Resume;
        Operation operation = New(kind, AnyLimited(), key: OneIn(4) ? OwnKey : null);
        return Submit(operation, ClientCommands.QueueAction(operation));
    }

    private ClientCall DeleteQueue()
    {
        Operation operation = New(OperationKind.DeleteQueue, AnyLimited(), key: OneIn(4) ? OwnKey : null);
        return Submit(operation, ClientCommands.DeleteQueue(operation, force: !OneIn(3)));
    }

    /// <summary>Makes half of the jobs expire within a second unless they are leased, to exercise dead letter queues.</summary>
    private PlainJob WithShortExpiry(PlainJob job) => OneIn(2) ? job with { ExpireAfterMs = 1 + _random.NextBelow(1_000) } : job;

    private ClientCall PutLimits()
    {
        Operation operation = New(OperationKind.PutQueue, AnyLimited(), key: OneIn(4) ? OwnKey : null);
        var patch = new SettingsPatch { ReplaceAll = OneIn(6) };
        if (OneIn(2))
            patch.Limits.Add(("concurrency", OneIn(3) ? null : 1 + _random.NextBelow(4)));
        if (OneIn(3))
            patch.Limits.Add(("groupConcurrency", operation.GroupConcurrency = OneIn(3) ? 1_000 : 1 + _random.NextBelow(3)));
        if (OneIn(4))
            patch = patch with { OtherDefaults = [("group", OneIn(2) ? null : Groups[0])] };
        if (workload.HasNamedLimits && OneIn(2))
            patch.OtherDefaults.Add(("limits", OneIn(4) ? null : SomeLimits()));
        if (OneIn(2))
            patch.Limits.Add(("rate", OneIn(3) ? null : Settings.Rate()));
        if (OneIn(4))
            patch.Limits.Add(("maxJobs", OneIn(3) ? null : 1 + _random.NextBelow(40)));
        if (OneIn(2))
            patch.Limits.Add(("onFull", Settings.OnFull()));
        if (!OneIn(4))
            patch.Limits.Add(("deadLetterQueue", OneIn(6) ? null : DeadLetterQueue(operation.Queue)));
        return Submit(operation, ClientCommands.PutQueue(operation, patch));
    }

    /// <summary>
    /// Picks a random dead letter queue for the given queue from all other queues, in any shard. Returns null if there is no
    /// other queue.
    /// </summary>
    private string? DeadLetterQueue(string queue)
    {
        string[] others = [.. workload.QueueNames.Where(name => name != queue)];
        return others.Length == 0 ? null : others[(int)_random.NextBelow(others.Length)];
    }

    /// <summary>
    /// Sends an enqueue that waits for capacity if the queue is full and allows waiting, as enqueues over HTTP do. A job header
    /// identifies the enqueue in the log, because the node that received it may submit it several times.
    /// </summary>
    private ClientCall EnqueueWaitingForCapacity(int count, string queue)
    {
        string mark = $"room {_step.Number}";
        var plain = new List<PlainJob>();
        for (int i = 0; i < count; i++)
            plain.Add(Job(i));
        Depend(plain);
        plain[0] = plain[0] with { Headers = ["traceparent", mark] };
        var operation = new Operation
        {
            Id = history.NextId,
            Client = client,
            Node = _node.Id.Value,
            Kind = OperationKind.Enqueue,
            Shard = ShardOf(queue),
            InvokedNs = history.NextNs(),
            Queue = queue,
            Jobs = plain.ConvertAll(ClientCommands.ToRequestedJob),
            IsList = count > 1,
            WaitMs = 1 + _random.NextBelow(4_000),
            Mark = mark,
        };
        history.Add(operation);
        var disconnect = new CancellationTokenSource();
        byte[] body = ClientCommands.Enqueue(operation, plain);
        body = shared.PickCaller(operation)?.AddTo(body) ?? body;
        Task<CommandOutcome> pending = _node
            .Node!.EnqueueAsync(operation.Shard, Encoding.UTF8.GetBytes(queue), body, operation.WaitMs, disconnect.Token)
            .AsTask();
        return new ClientCall(operation, _node.Node, disconnect) { Command = pending };
    }
}

using RaftQueue.Checkers;
using RaftQueue.Checkers.Model;
using RaftQueue.Jobs;

namespace RaftQueue.Harness;

/// <summary>A producer and worker that uses groups, dependencies, follow-up jobs and waits, on its own thread.</summary>
/// <remarks>
/// It never acts as an operator, and its jobs cannot deadlock: a job depends only on older jobs, its children and events, and
/// jobs in a group are neither children nor enqueued with dependencies. All of its jobs must therefore finish.
/// </remarks>
internal sealed class FlowClient : IDisposable
{
    private const int MaxThinkMs = 60;
    private const int GroupsPerQueue = 3;
    private const int MaxJobsPerLease = 8;
    private const int MaxPendingEvents = 2;

    private readonly int _number;
    private readonly Random _random;
    private readonly FlowCaller _caller;
    private readonly Queue<(string Queue, JobId Job)> _pendingEvents = [];
    private readonly CancellationTokenSource _retries = new();
    private readonly Thread _thread;
    private volatile bool _isDraining;
    private volatile bool _hasStoppedProducing;
    private volatile bool _isStopping;
    private Exception? _failure;
    private int _payloads;

    public FlowClient(int number, IReadOnlyList<ClusterNode> nodes, SharedHistory history, int seed)
    {
        _number = number;
        _random = new Random(seed);
        _caller = new FlowCaller(number, nodes, history, _random, _retries.Token);
        _thread = new Thread(Run) { Name = $"flow client {number}", IsBackground = true };
        _thread.Start();
    }

    /// <summary>Whether the history contains the outcome of every call by which this client creates jobs.</summary>
    public bool HasStoppedProducing => _hasStoppedProducing;

    /// <summary>Makes the client send its pending events, and then only lease and ack.</summary>
    public void BeginDrain() => _isDraining = true;

    /// <summary>Stops the client after its current step, and throws if its thread failed.</summary>
    /// <param name="timeout">How long the client may keep retrying a write.</param>
    public void Stop(TimeSpan timeout)
    {
        _isDraining = _isStopping = true;
        _retries.CancelAfter(timeout);
        _thread.Join();
        if (_failure is not null)
            throw new InvalidOperationException($"flow client {_number}: {_failure.Message}", _failure);
    }

    public void Dispose()
    {
        _isDraining = _isStopping = true;
        _retries.Cancel();
        _thread.Join();
        _caller.Dispose();
        _retries.Dispose();
    }

    private void Run()
    {
        try
        {
            while (!_isDraining)
            {
                // Produce only while the workers keep up, so that the backlog stays small on any machine.
                if (Work(Handle) <= 1)
                    Produce();
                SendEvents(_random.Next(MaxPendingEvents + 1));
                Thread.Sleep(_random.Next(MaxThinkMs));
            }

            SendEvents(keep: 0);
            _hasStoppedProducing = true;
            while (!_isStopping)
            {
                if (Work(grant => _caller.EndLease(OperationKind.Ack, grant, [])) == 0)
                    Thread.Sleep(_random.Next(MaxThinkMs));
            }
        }
        catch (Exception exception)
        {
            _failure = exception; // rethrown by Stop
        }
    }

    private void Produce()
    {
        if (OneIn(2))
        {
            (string queue, string group) = (RandomQueue(), $"g{_random.Next(GroupsPerQueue)}");
            for (int i = 0; i < 2; i++)
                _caller.Enqueue(
                    queue,
                    new RequestedJob
                    {
                        Payload = NewPayload(),
                        Retry = FlowRequests.Retry,
                        Group = group,
                    }
                );
            return;
        }

        JobId?[] dependencies = [Enqueue([]), Enqueue([])];
        Enqueue([.. dependencies.OfType<JobId>().Select(FlowRequests.On)]);
    }

    private JobId? Enqueue(IReadOnlyList<Dependency> dependsOn) =>
        _caller.Enqueue(
            RandomQueue(),
            new RequestedJob
            {
                Payload = NewPayload(),
                Retry = FlowRequests.Retry,
                DependsOn = dependsOn,
                RunsAfterFailure = OneIn(2),
            }
        );

    private int Work(Action<Grant> handle)
    {
        IReadOnlyList<Grant> grants = _caller.Lease(RandomQueue(), MaxJobsPerLease, leaseMs: 500 + _random.Next(1_000));
        foreach (Grant grant in grants)
            handle(grant);
        return grants.Count;
    }

    /// <summary>Handles a job. On average, this causes less than one further lease, so every flow ends.</summary>
    private void Handle(Grant grant)
    {
        switch (_random.Next(100))
        {
            case < 2: // the worker crashes, and the lease expires
                break;
            case < 5:
                _caller.EndLease(OperationKind.Nack, grant, []);
                break;
            case < 10:
                _caller.EndLease(OperationKind.Nack, grant, [FollowUp(RandomQueue())], isDead: true);
                break;
            case < 17:
                _caller.EndLease(OperationKind.Release, grant, Children(grant), BothChildren, runsAfterFailure: OneIn(2));
                break;
            case < 27:
                WaitForEvent(grant);
                break;
            case < 31:
                _caller.EndLease(OperationKind.Ack, grant, [.. Children(grant), FollowUp(RandomQueue(), BothChildren)]);
                break;
            case < 41:
                AckAndReuseToken(grant);
                break;
            default:
                _caller.EndLease(OperationKind.Ack, grant, []);
                break;
        }
    }

    /// <summary>Acks with a follow-up job, and then sends two calls that must not create any job.</summary>
    private void AckAndReuseToken(Grant grant)
    {
        ModelFollowUp[] followUps = [FollowUp(RandomQueue())];
        _caller.EndLease(OperationKind.Ack, grant, followUps);
        _caller.EndLease(OperationKind.Ack, grant, followUps);
        _caller.EndLease(OneIn(2) ? OperationKind.Nack : OperationKind.Release, grant, [FollowUp(RandomQueue())]);
    }

    private void WaitForEvent(Grant grant)
    {
        string queue = OneIn(3) ? grant.Queue : RandomQueue();
        if (_caller.Enqueue(queue, new RequestedJob { Payload = NewPayload(), IsExternal = true }) is not { } external)
            return;
        _pendingEvents.Enqueue((queue, external));
        if (OneIn(5))
            SendEvents(keep: 0); // the event arrives before the job waits for it
        _caller.EndLease(OperationKind.Release, grant, [], [FlowRequests.On(external)]);
    }

    private void SendEvents(int keep)
    {
        while (_pendingEvents.Count > keep)
        {
            (string queue, JobId job) = _pendingEvents.Dequeue();
            _caller.Complete(queue, job);
        }
    }

    private static Dependency[] BothChildren => [new() { EarlierJob = 0 }, new() { EarlierJob = 1 }];

    /// <summary>Returns two jobs for the parent's queue, because a job can wait for children only in its own shard.</summary>
    private ModelFollowUp[] Children(Grant parent) => [FollowUp(parent.Queue), FollowUp(parent.Queue)];

    private ModelFollowUp FollowUp(string queue, params Dependency[] dependsOn) =>
        new(
            queue,
            new PlainJob
            {
                Payload = NewPayload(),
                DependsOn = dependsOn,
                RunsAfterFailure = OneIn(2),
            }
        );

    private string NewPayload() => $"\"flow {_number}-{++_payloads}\"";

    private string RandomQueue() => FlowQueues.Names[_random.Next(FlowQueues.Names.Count)];

    private bool OneIn(int many) => _random.Next(many) == 0;
}

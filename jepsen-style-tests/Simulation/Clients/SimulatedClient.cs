using RaftQueue.Checkers;
using RaftQueue.Primitives;
using RaftQueue.Runtime;

namespace RaftQueue.Simulation;

/// <summary>
/// A client that executes its steps in order, each through a random node, and waits for the response or gives up. It polls its
/// call after every simulation step, so that the history records responses in the order they were observed.
/// </summary>
internal sealed class SimulatedClient(
    SimulatedCluster cluster,
    Workload workload,
    IEnumerable<ClientStep> steps,
    History history,
    ClientShared shared,
    int number
)
{
    private const long TimeoutMicroseconds = 20_000_000;
    private const long NoNodeMicroseconds = 50_000;

    private readonly Queue<ClientStep> _steps = new(steps.Where(step => step.Client == number));
    private readonly ClientRequests _requests = new(cluster, workload, history, shared, number);
    private SplitMix64 _random = new(0);
    private ClientCall? _call;
    private long _nextAt = -1;
    private long _givesUpAt;
    private int _breaksSeen;

    public long NextMicroseconds =>
        _call is not null ? _givesUpAt
        : _steps.Count > 0 ? Math.Max(0, _nextAt)
        : long.MaxValue;

    public bool IsIdle => _call is null;

    private long Now => cluster.Clock.MonotonicMicroseconds;

    /// <summary>Records the outcome of the current call, if it has ended.</summary>
    public void Poll()
    {
        if (_call is null)
            return;
        SimulatedNode? target = FindNode(_call.Node);
        bool nodeGone = target is null || target.ClientBreaks != _breaksSeen;
        // While the node is cut off from clients, a completed response stays undelivered until the cut ends or the client gives
        // up.
        if (_call.IsCompleted && !nodeGone && target!.IsCutFromClients && Now < _givesUpAt)
            return;
        bool reached = _call.IsCompleted && (target is null || (target.ClientBreaks == _breaksSeen && !target.IsCutFromClients));
        if (reached)
            _call.RecordResponse();
        else if (nodeGone || Now >= _givesUpAt)
            _call.Disconnect();
        else
            return;
        ClientCall call = _call;
        _call = null;
        foreach (Operation operation in call.Operations)
        {
            history.Returned(operation);
            foreach (Operation row in operation.Rows)
                history.Returned(row);
            if (operation.End == OperationEnd.Applied)
                shared.Learn(operation, _random);
            else if (operation.End == OperationEnd.Info)
                shared.MarkLost(operation);
        }

        Think();
    }

    /// <summary>Starts the next call if it is due.</summary>
    public void Act()
    {
        if (_nextAt < 0)
            Think();
        if (_call is not null || _steps.Count == 0 || Now < _nextAt)
            return;
        List<SimulatedNode> running = cluster.Nodes.FindAll(node => node is { IsRunning: true, IsCutFromClients: false });
        if (running.Count == 0)
        {
            _nextAt = Now + NoNodeMicroseconds;
            return;
        }

        long notBefore = shared.NotBefore(_steps.Peek(), workload.Burst);
        if (Now < notBefore)
        {
            _nextAt = notBefore;
            return;
        }

        ClientStep step = _steps.Dequeue();
        _random = new SplitMix64(step.Seed);
        SimulatedNode target = running[(int)_random.NextBelow(running.Count)];
        // Some clients give up early, while their requests continue to be processed.
        _givesUpAt = Now + (_random.NextBelow(14) == 0 ? _random.NextBelow(1_500_000) : TimeoutMicroseconds);
        _breaksSeen = target.ClientBreaks;
        _call = _requests.CreateCall(step, target, _random);
        Poll();
    }

    /// <summary>
    /// Returns the node that runs the process, or null if the process has exited. Called for every client after every step.
    /// </summary>
    private SimulatedNode? FindNode(Node process)
    {
        foreach (SimulatedNode node in cluster.Nodes)
        {
            if (node.Node == process)
                return node;
        }

        return null;
    }

    private void Think() => _nextAt = Now + (_steps.TryPeek(out ClientStep? next) ? next.ThinkMs * 1000 : 0);
}

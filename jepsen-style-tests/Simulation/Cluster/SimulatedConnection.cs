using RaftQueue.Primitives;
using RaftQueue.Transport;

namespace RaftQueue.Simulation;

/// <summary>A connection between two nodes, from its handshake until it breaks.</summary>
internal sealed class SimulatedConnection : IDisposable
{
    private readonly SimulatedStream _fromFirst;
    private readonly SimulatedStream _fromSecond;

    public SimulatedConnection(NetworkPath forward, NetworkPath back, Handshake first, Handshake second, TransportOptions options)
    {
        _fromFirst = new SimulatedStream(this, forward, first, second, options);
        _fromSecond = new SimulatedStream(this, back, second, first, options);
    }

    public bool IsOpen { get; private set; } = true;

    /// <summary>
    /// The node that lost power without its peer noticing, or null if both ends are alive. Data sent to that node is discarded.
    /// </summary>
    public NodeId? DeadEnd { get; set; }

    public SimulatedStream From(NodeId sender) => sender == _fromFirst.Path.From ? _fromFirst : _fromSecond;

    public void Dispose()
    {
        IsOpen = false;
        _fromFirst.Dispose();
        _fromSecond.Dispose();
    }
}

using RaftQueue.Primitives;
using RaftQueue.Transport;

namespace RaftQueue.Simulation;

/// <summary>A connection between two nodes, from its handshake until it breaks.</summary>
internal sealed class SimulatedConnection : IDisposable
{
    private readonly SimulatedStream _ofFirst;
    private readonly SimulatedStream _ofSecond;

    public SimulatedConnection(
        NetworkPath forth, NetworkPath back, Handshake first, Handshake second, TransportOptions options)
    {
        _ofFirst = new SimulatedStream(this, forth, first, second, options);
        _ofSecond = new SimulatedStream(this, back, second, first, options);
    }

    public bool IsOpen { get; private set; } = true;

    /// <summary>The end whose node has vanished without the other end noticing, if any.</summary>
    public NodeId? DeadEnd { get; set; }

    public SimulatedStream From(NodeId sender) => sender == _ofFirst.Path.From ? _ofFirst : _ofSecond;

    public void Dispose()
    {
        IsOpen = false;
        _ofFirst.Dispose();
        _ofSecond.Dispose();
    }
}

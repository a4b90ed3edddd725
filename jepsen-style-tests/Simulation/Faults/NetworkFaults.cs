using RaftQueue.Consensus;
using RaftQueue.Primitives;

namespace RaftQueue.Simulation;

internal sealed class NetworkFaults(FaultContext context)
{
    /// <summary>
    /// The row width of the bit matrix that describes a <see cref="FaultKind.Partition"/>. Bit <c>from * Width + to</c> of
    /// <c>FaultEvent.Amount</c> is set if that direction is cut; nodes are counted from 0.
    /// </summary>
    public const int Width = 5;

    private SimulatedNetwork Network => context.Cluster.Network;

    /// <summary>Returns null if the fault was injected, or else the reason why it was not.</summary>
    public string? Inject(FaultEvent fault, SimulatedNode node)
    {
        SimulatedNode? other = fault.Kind is FaultKind.CutPair or FaultKind.CutOneWay or FaultKind.Disconnect or FaultKind.Clog
            ? fault.Other.Resolve(context.Cluster)
            : null;
        switch (fault.Kind)
        {
            case FaultKind.CutPair
            or FaultKind.CutOneWay
            or FaultKind.Disconnect
            or FaultKind.Clog when other is null || other == node:
                return "two distinct nodes are required";
            case FaultKind.Disconnect:
                context.Report($"connection {node.Id}-{other!.Id} breaks");
                Network.Disconnect(node.Id, other.Id);
                return null;
            case FaultKind.Clog:
                context.Report($"{node.Id}>{other!.Id} stalls for {fault.DurationMs} ms");
                Network.Clog(node.Id, other.Id, context.Now + (fault.DurationMs * 1000));
                return null;
            case FaultKind.BreakTransfers or FaultKind.CorruptTransfers:
                return DisruptTransfers(fault, node);
            case FaultKind.LoseMessages:
                return LoseMessages(fault, node);
            default:
                return Cut(fault, LinksToCut(fault, node, other));
        }
    }

    private List<(NodeId From, NodeId To)> LinksToCut(FaultEvent fault, SimulatedNode node, SimulatedNode? other)
    {
        var links = new List<(NodeId From, NodeId To)>();
        foreach (SimulatedNode from in context.Cluster.Nodes)
        {
            foreach (SimulatedNode to in context.Cluster.Nodes)
            {
                bool cut =
                    from != to
                    && fault.Kind switch
                    {
                        FaultKind.Isolate => from == node || to == node,
                        FaultKind.Deafen => to == node,
                        FaultKind.Mute => from == node,
                        FaultKind.CutPair => (from == node && to == other) || (from == other && to == node),
                        FaultKind.CutOneWay => from == node && to == other,
                        FaultKind.Partition => (fault.Amount >> (((from.Id.Value - 1) * Width) + to.Id.Value - 1) & 1) == 1,
                        _ => throw new InvalidOperationException($"{fault.Kind} is not a network fault"),
                    };
                if (cut)
                    links.Add((from.Id, to.Id));
            }
        }

        return links;
    }

    private string? Cut(FaultEvent fault, List<(NodeId From, NodeId To)> links)
    {
        bool breaks = (fault.Salt & 1) == 1;
        string description = string.Join(' ', links.Select(pair => $"{pair.From}>{pair.To}"));
        context.Report($"cut for {fault.DurationMs} ms{(breaks ? ", connections break" : "")}: {description}");
        foreach ((NodeId from, NodeId to) in links)
        {
            Network.Cut(from, to);
            if (breaks)
                Network.Disconnect(from, to);
        }

        context.Later(fault.DurationMs, () =>
        {
            context.Report($"cut ends: {description}");
            foreach ((NodeId from, NodeId to) in links)
                Network.Uncut(from, to);
        });
        return null;
    }

    private string? LoseMessages(FaultEvent fault, SimulatedNode node)
    {
        var kind = (MessageKind)fault.Amount;
        context.Report($"every {kind} from node {node.Id} is lost for {fault.DurationMs} ms");
        Set(kind);
        context.Later(fault.DurationMs, () => Set(null));
        return null;

        void Set(MessageKind? lost)
        {
            foreach (SimulatedNode each in context.Cluster.Nodes)
                Network.Path(node.Id, each.Id).LosesKind = lost;
        }
    }

    private string? DisruptTransfers(FaultEvent fault, SimulatedNode node)
    {
        bool corrupts = fault.Kind == FaultKind.CorruptTransfers;
        context.Report(
            $"checkpoints from node {node.Id} {(corrupts ? "are corrupted" : "are interrupted")} for {fault.DurationMs} ms"
        );
        Set(true);
        context.Later(fault.DurationMs, () => Set(false));
        return null;

        void Set(bool on)
        {
            foreach (SimulatedNode each in context.Cluster.Nodes)
            {
                NetworkPath path = Network.Path(node.Id, each.Id);
                if (corrupts)
                    path.CorruptsTransfers = on;
                else
                    path.BreaksTransfers = on;
            }
        }
    }
}

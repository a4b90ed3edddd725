using RaftQueue.Primitives;

namespace RaftQueue.Simulation;

/// <summary>Installs releases and requests upgrades, as an operator would.</summary>
internal sealed class UpgradeFaults(FaultContext context)
{
    private readonly List<UpgradeRequest> _requests = [];
    private readonly HashSet<NodeId> _stoppedOnce = [];

    public IReadOnlyList<UpgradeRequest> Requests => _requests;

    /// <summary>Called for every scheduled upgrade request.</summary>
    public Action<FaultEvent>? OnRequest { get; set; }

    /// <summary>Called when a node stops or refuses to start because it does not support the cluster version.</summary>
    public Action<SimulatedNode>? OnUnsupported { get; set; }

    /// <summary>Injects a fault. Returns null on success, or the reason why it cannot be injected.</summary>
    public string? Inject(FaultEvent fault, SimulatedNode node)
    {
        if (fault.Kind != FaultKind.RequestUpgrade)
            return Install(node, fault.Kind == FaultKind.InstallNewRelease ? Releases.New : context.Cluster.PreviousRelease);
        if (!node.IsRunning || node.IsPaused)
            return "the node is down or paused";
        Request(node);
        OnRequest?.Invoke(fault);
        return null;
    }

    public UpgradeRequest Request(SimulatedNode node)
    {
        context.Report($"an upgrade is requested from node {node.Id}");
        _requests.Add(new UpgradeRequest(context.Cluster, node));
        return _requests[^1];
    }

    /// <summary>
    /// Handles a node that does not support the cluster version. The first time, it is restarted unchanged, as by a supervisor.
    /// The second time, the operator installs the new release.
    /// </summary>
    public void Unsupported(SimulatedNode node)
    {
        OnUnsupported?.Invoke(node);
        if (!_stoppedOnce.Add(node.Id))
            Install(node, Releases.New);
    }

    /// <summary>Installs the new release on every node. Returns the nodes whose processes still run the previous one.</summary>
    public List<SimulatedNode> InstallNewEverywhere()
    {
        foreach (SimulatedNode node in context.Cluster.Nodes)
            Install(node, Releases.New);
        return context.Cluster.Nodes.FindAll(node => node.Node is { } process && Releases.Of(process) != Releases.New);
    }

    private string? Install(SimulatedNode node, byte release)
    {
        if (node.InstalledRelease == release)
            return "the release is already installed";
        context.Report($"the {(release == Releases.New ? "new" : "previous")} release is installed on node {node.Id}");
        node.InstalledRelease = release;
        _stoppedOnce.Remove(node.Id);
        return null;
    }
}

using System.Globalization;
using RaftQueue.Consensus;
using RaftQueue.Primitives;
using RaftQueue.Transport;

namespace RaftQueue.Runtime;

/// <summary>
/// Finds addresses, settings and clocks that do not have the intended effect. Nodes exchange their settings and findings, so that
/// each derives the same warnings about the members that it is connected to. Runs on the replica loop.
/// </summary>
internal sealed class ConfigurationWatch(NodeShared node)
{
    private const long IntervalMs = 1_000;

    /// <summary>The reports and the local membership are briefly outdated after a restart.</summary>
    private const long WarnAfterMs = 2_000;

    private const string FoundingIdName = "founding id";

    private readonly Dictionary<NodeId, Dictionary<string, string>> _reports = [];
    private readonly Dictionary<NodeId, byte[]> _sent = [];
    private Dictionary<string, long> _foundSinceMs = new(StringComparer.Ordinal);
    private volatile ClusterWarning[] _warnings = [];
    private long _sweptAtMs;
    private bool _hasComparedMembers;

    public FailedProbes Probes { get; } = new();

    public StateLimits StateLimits { get; } = new(node.Options);

    public ClockWatch Clock { get; } = new(node);

    /// <summary>The current warnings. Thread-safe.</summary>
    public IReadOnlyList<ClusterWarning> Warnings => _warnings;

    /// <summary>Records a peer's report. Returns false if the report is malformed.</summary>
    public bool TryReceive(NodeId peer, ReadOnlySpan<byte> data)
    {
        if (ConfigurationReport.Decode(data) is not { } report)
            return false;
        _reports[peer] = report;
        return true;
    }

    /// <summary>Returns the founding id that a node has reported, which it may have adopted after its handshake.</summary>
    public ulong? FoundingIdOf(NodeId id) =>
        ulong.TryParse(ValueAt(id, FoundingIdName), NumberStyles.HexNumber, CultureInfo.InvariantCulture, out ulong foundingId)
            ? foundingId
            : null;

    /// <summary>Discards what is known about a peer, because it may have restarted with other settings.</summary>
    public void Connected(NodeId peer)
    {
        _reports.Remove(peer);
        _sent.Remove(peer);
        Probes.Remove(peer);
    }

    public void Sweep(ReplicaLoop loop, long nowMs)
    {
        if (nowMs - _sweptAtMs < IntervalMs || loop.Shards[0].Raft.Membership is not { } membership)
            return;
        _sweptAtMs = nowMs;
        MemberInfo[] members = [.. membership.Voters.Concat(membership.Learners).OrderBy(static member => member.Id.Value)];
        SendReport(loop, members);
        ReconnectToOtherClusters(loop);
        StateLimits.Update(members, ValueAt);
        // A wiped node's stored addresses are about to be replaced, along with its incarnation.
        MemberInfo[] running = Array.FindAll(members, member =>
            member.Incarnation == (member.Id == node.Self ? node.Incarnation : loop.IncarnationOf(member.Id))
            && loop.Health.ProblemOf(member.Id) != NodeProblem.Silent
        );
        Publish(
            [
                .. loop.Identity.Warnings,
                .. Clock.Warnings(running, ValueAt),
                .. running
                    .Select(member => ChangedAddress(loop, member) ?? FailedDials(member, running))
                    .OfType<ClusterWarning>(),
                .. node
                    .Options.SharedSettings.Keys.Union([StateLimits.ExplicitName], StringComparer.Ordinal)
                    .Select(name => DifferentValues(name, running))
                    .OfType<ClusterWarning>(),
            ],
            nowMs
        );
        if (!_hasComparedMembers && Array.Find(running, member => member.Id == node.Self) is { } self)
            CompareMembers(members, self);
    }

    private static string ProbeName(NodeId peer) => $"dial {peer}";

    private static string Names(IEnumerable<MemberInfo> members) =>
        string.Join(", ", members.Select(static member => $"node {member.Id}"));

    private static bool IsSame(string address, string other) =>
        string.Equals(address.TrimEnd('/'), other.TrimEnd('/'), StringComparison.OrdinalIgnoreCase);

    private string? ValueAt(MemberInfo member, string name) => ValueAt(member.Id, name);

    private string? ValueAt(NodeId id, string name) => _reports.GetValueOrDefault(id)?.GetValueOrDefault(name);

    private void SendReport(ReplicaLoop loop, MemberInfo[] members)
    {
        var report = new Dictionary<string, string>(node.Options.SharedSettings, StringComparer.Ordinal);
        StateLimits.AddTo(report);
        Clock.AddTo(report, loop);
        if (loop.Identity.FoundingId is not 0 and var foundingId)
            report[FoundingIdName] = $"{foundingId:x16}";
        foreach (MemberInfo member in members)
        {
            if (Probes.FailureOf(member.Id) is { } failure)
                report[ProbeName(member.Id)] = failure;
        }

        _reports[node.Self] = report;
        byte[] message = ConfigurationReport.Encode(report);
        foreach (NodeId peer in loop.Peers.ConnectedPeers())
        {
            bool isKnown = _sent.TryGetValue(peer, out byte[]? sent) ? sent.AsSpan().SequenceEqual(message) : report.Count == 0;
            if (!isKnown && node.Network.Send(peer, FrameKind.Forward, default, urgent: true, message))
                _sent[peer] = message;
        }
    }

    /// <summary>Two nodes may have connected before both knew their clusters' ids. A new handshake compares those.</summary>
    private void ReconnectToOtherClusters(ReplicaLoop loop)
    {
        if (FoundingIdOf(node.Self) is not { } own)
            return;
        foreach (NodeId peer in loop.Peers.ConnectedPeers())
        {
            if (FoundingIdOf(peer) is not { } theirs || theirs == own)
                continue;
            loop.Peers.Reconnect(peer);
            loop.MembershipChanged();
        }
    }

    /// <summary>
    /// Only a node's entry for itself is compared. Its entries for the others become outdated with every membership change.
    /// </summary>
    private ClusterWarning? ChangedAddress(ReplicaLoop loop, MemberInfo member)
    {
        string configured = loop.Peers.HandshakeOf(member.Id)?.PeerAddress ?? node.Options.PeerAdvertised;
        string stored = node.Options.MovedMember(member.Id)?.Peer ?? member.PeerAddress;
        if (configured.Length == 0 || IsSame(configured, stored))
            return null;
        return new ClusterWarning(
            "address_changed",
            member.Id,
            $"Node {member.Id} is configured with the peer address {configured}, but the cluster has stored {stored}.",
            "Nodes dial only the stored address, so two nodes with changed addresses cannot connect. "
                + "Restore the address, or follow \"Move a node\" in the operations guide."
        );
    }

    private ClusterWarning? FailedDials(MemberInfo member, MemberInfo[] running)
    {
        string name = ProbeName(member.Id);
        MemberInfo[] dialers = Array.FindAll(running, dialer => ValueAt(dialer, name) is not null);
        if (dialers.Length == 0)
            return null;
        return new ClusterWarning(
            "dial_failed",
            member.Id,
            $"Node {member.Id} is running, but cannot be dialed by {Names(dialers)}.",
            $"Check its Peer setting, DNS and the firewall. Node {dialers[0].Id} tried {ValueAt(dialers[0], name)}."
        );
    }

    private ClusterWarning? DifferentValues(string name, MemberInfo[] running)
    {
        string[] values =
        [
            .. running
                .GroupBy(member => ValueAt(member, name), StringComparer.Ordinal)
                .Where(static group => group.Key is not null)
                .Select(static group => $"{group.Key} on {Names(group)}"),
        ];
        if (values.Length < 2)
            return null;
        return new ClusterWarning(
            "setting_differs",
            NodeId.None,
            $"{name} differs between the nodes: {string.Join("; ", values)}.",
            "Set the same value on every node. Until then, the value that applies depends on which node leads or is called."
        );
    }

    private void Publish(ClusterWarning[] found, long nowMs)
    {
        _foundSinceMs = found.ToDictionary(
            static warning => warning.Message,
            warning => _foundSinceMs.GetValueOrDefault(warning.Message, nowMs),
            StringComparer.Ordinal
        );
        ClusterWarning[] lasting = Array.FindAll(found, warning => nowMs - _foundSinceMs[warning.Message] >= WarnAfterMs);
        foreach (ClusterWarning warning in lasting.Where(warning => !_warnings.Any(old => old.Message == warning.Message)))
            node.Log.Warning($"{warning.Message} {warning.Advice}");
        _warnings = lasting;
    }

    /// <summary>Logs, once per start, the differences from the stored membership that can also be intended.</summary>
    private void CompareMembers(MemberInfo[] members, MemberInfo self)
    {
        _hasComparedMembers = true;
        NodeOptions options = node.Options;
        if (options.MembersMoved)
            return;
        if (options.HttpAdvertised.Length > 0 && !IsSame(options.HttpAdvertised, self.HttpAddress))
            node.Log.Info($"this node advertises {options.HttpAdvertised} from Members instead of the stored {self.HttpAddress}");
        IEnumerable<MemberOptions> stored = members
            .Where(member => member.Id != node.Self)
            .Select(static member => new MemberOptions(member.Id, member.PeerAddress, member.HttpAddress));
        if (stored.ToHashSet().SetEquals(options.Members.Where(member => member.Id != node.Self)))
            return;
        node.Log.Info(
            "Members differs from the stored membership, which applies: "
                + string.Join(", ", members.Select(static member => $"node {member.Id} at {member.PeerAddress}"))
                + ". This is expected after a membership change. Editing Members does not add, remove or move a node"
        );
    }
}

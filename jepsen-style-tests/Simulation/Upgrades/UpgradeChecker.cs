using RaftQueue.Checkers;
using RaftQueue.Checkers.Model;
using RaftQueue.Consensus;
using RaftQueue.Primitives;
using RaftQueue.Runtime;

namespace RaftQueue.Simulation;

/// <summary>
/// Checks cluster versions (property P18). During the run it records which releases ran and which versions the nodes applied.
/// At the end it compares these records with the committed logs and the responses to the upgrade requests.
/// </summary>
internal sealed class UpgradeChecker(SimulatedCluster cluster, IReadOnlyList<CommittedLog> committed)
{
    private const long Never = long.MaxValue;

    // Indexed by node id: the latest time at which the node ran the new release, and the release of its latest process.
    private readonly long[] _ranNewAt = [.. Enumerable.Repeat(-1L, SimulatedNetwork.MaxNodes)];
    private readonly byte[] _releases = new byte[SimulatedNetwork.MaxNodes];

    private readonly List<Proposal> _proposals = [];
    private readonly List<LogEntry> _versionEntries = [];
    private readonly HashSet<(int Shard, NodeId Node)> _everRemoved = [];

    // For each shard, the bounds of the indexes at which nodes had the previous version and the new one.
    private readonly long[] _lastAtPrevious = new long[committed.Count];
    private readonly long[] _firstAtNew = [.. committed.Select(_ => Never)];

    /// <summary>The number of processes that ran the previous release after their node had run the new one.</summary>
    public int Rollbacks { get; private set; }

    /// <summary>The number of processes that stopped or refused to start because of the cluster version.</summary>
    public int VersionStops { get; private set; }

    /// <summary>Records which release each node runs. Called after every step.</summary>
    public void RecordReleases()
    {
        foreach (SimulatedNode node in cluster.Nodes)
        {
            if (node.Node is not { } process)
                continue;
            byte release = Releases.Of(process);
            if (release < _releases[node.Id.Value])
                Rollbacks++;
            _releases[node.Id.Value] = release;
            if (release == Releases.New)
                _ranNewAt[node.Id.Value] = cluster.Clock.MonotonicMicroseconds;
        }
    }

    /// <summary>Called when an entry is first seen in any node's log.</summary>
    public void OnNewEntry(LogEntry entry)
    {
        Require.That(
            entry.Header.ClusterVersion == ClusterVersions.None || entry.Header.ClusterVersion >= Releases.Previous,
            $"P18: shard {entry.Header.Shard} starts at version {entry.Header.ClusterVersion}, although "
                + "every release supports a newer one"
        );
        if (entry.Header.ClusterVersion != ClusterVersions.None)
            _versionEntries.Add(entry);
        if (entry.Header.ClusterVersion == Releases.New)
            _proposals.Add(new Proposal(entry, cluster.Clock.MonotonicMicroseconds, [.. _ranNewAt]));
        if (entry.Membership is not { } membership)
            return;
        foreach (SimulatedNode node in cluster.Nodes.Where(node => !IsMember(membership, node.Id)))
            _everRemoved.Add((entry.Header.Shard.Value, node.Id));
    }

    /// <summary>Called when a node's state of a shard reaches a new index.</summary>
    public void OnApplied(SimulatedNode node, ShardId shard, LogIndex index, byte version)
    {
        if (index == LogIndex.Zero)
            return;
        Require.That(
            version >= ClusterVersions.Oldest && version <= Releases.Of(node.Node!),
            $"P18: node {node.Id} applied entry {index} of shard {shard} at version {version}, which its release lacks"
        );
        int at = shard.Value;
        if (version == Releases.New)
            _firstAtNew[at] = Math.Min(_firstAtNew[at], index.Value);
        else
            _lastAtPrevious[at] = Math.Max(_lastAtPrevious[at], index.Value);
        Require.That(
            _lastAtPrevious[at] < _firstAtNew[at],
            $"P18: shard {shard} has the new version at index {_firstAtNew[at]} but the previous one at {_lastAtPrevious[at]}"
        );
    }

    /// <summary>Checks a node that stops or refuses to start because of the cluster version.</summary>
    public void OnUnsupported(SimulatedNode node)
    {
        VersionStops++;
        byte release = node.Node is { } process ? Releases.Of(process) : node.InstalledRelease;
        if (node.Node is null && release < _releases[node.Id.Value])
            Rollbacks++;
        _releases[node.Id.Value] = release;
        Require.That(release < Releases.New, $"P18: node {node.Id} runs the new release but rejects the cluster version");
        Require.That(_proposals.Count > 0, $"P18: node {node.Id} rejects the cluster version, but no log contains an upgrade");
        // The node has not published the entries that it applied in its last step.
        foreach (ShardApply shard in node.Node?.Parts.Applies ?? [])
            OnApplied(node, shard.Shard, shard.Store.AppliedIndex, shard.Store.ClusterVersion);
    }

    /// <summary>Returns the version that the committed log gives a shard at an index.</summary>
    public byte VersionAt(ShardId shard, LogIndex index) =>
        _versionEntries
            .Where(entry => entry.Header.Shard == shard && entry.Index.Value <= index.Value && IsCommitted(entry))
            .Select(entry => entry.Header.ClusterVersion)
            .DefaultIfEmpty(Releases.Previous)
            .Max();

    /// <summary>Checks the whole run.</summary>
    public void Check(IReadOnlyList<UpgradeRequest> requests, GroundTruth truth)
    {
        foreach (ShardGroundTruth shard in truth.Shards)
        {
            CheckAppliedVersions(shard);
            CheckMessages(shard, truth);
        }

        foreach (UpgradeRequest request in requests)
        {
            if (request.Outcome is { Result: ClusterChangeResult.Done } done)
                Require.That(
                    request.VersionAtResponse >= done.Version,
                    $"P18: {request.Name} confirmed version {done.Version}, but the node had {request.VersionAtResponse}"
                );
        }

        // The first committed proposal decides the upgrade, and the other shards may follow it unconditionally.
        List<Proposal> raises = _proposals.FindAll(IsCommitted);
        foreach (Proposal raise in raises.Where(raise => raise.Entry.Index.Value == 1))
            CheckFirstEntry(raise);
        if (raises is [{ Entry.Index.Value: > 1 } decision, ..])
            CheckDecision(decision, requests);
    }

    private static bool IsMember(MembershipRecord membership, NodeId node) =>
        membership.Voters.Concat(membership.Learners).Concat(membership.Outgoing).Any(member => member.Id == node);

    private bool IsCommitted(Proposal proposal) => IsCommitted(proposal.Entry);

    private bool IsCommitted(LogEntry entry) => committed[entry.Header.Shard.Value].At(entry.Index)?.Term == entry.Term;

    /// <summary>Returns the index of the first committed entry that gives a shard the new version.</summary>
    private long RaisedAt(int shard) =>
        _proposals
            .Where(each => each.Shard == shard && IsCommitted(each))
            .Select(each => each.Entry.Index.Value)
            .Append(Never)
            .Min();

    /// <summary>Checks that the version changed on every node exactly at the entry that raises it.</summary>
    private void CheckAppliedVersions(ShardGroundTruth shard)
    {
        int at = shard.Shard.Value;
        long raisedAt = RaisedAt(at);
        Require.That(
            _lastAtPrevious[at] < raisedAt,
            $"P18: entry {raisedAt} upgrades shard {at}, but a node applied entry {_lastAtPrevious[at]} at the previous version"
        );
        Require.That(
            _firstAtNew[at] >= raisedAt || _firstAtNew[at] > shard.LastIndex.Value,
            $"P18: a node had the new version at index {_firstAtNew[at]} of shard {at}, before any entry raised it"
        );
    }

    /// <summary>Checks that no message that was created at the new version reached a shard at the previous one.</summary>
    private void CheckMessages(ShardGroundTruth receiver, GroundTruth truth)
    {
        HashSet<(ShardId, ulong)> early =
        [
            .. receiver
                .ExchangesThrough(new LogIndex(RaisedAt(receiver.Shard.Value) - 1))
                .Where(exchange => exchange.Type != Jobs.CommandType.Delivered)
                .Select(exchange => (exchange.Sender, exchange.Number)),
        ];
        foreach (ShardGroundTruth sender in truth.Shards)
        {
            long raisedAt = RaisedAt(sender.Shard.Value);
            foreach (ModelMessage message in sender.Sent.Where(message => message.Index >= raisedAt))
                Require.That(
                    !early.Contains((sender.Shard, message.Number)),
                    $"P18: shard {sender.Shard} created message {message.Number} at the new version, in entry {message.Index}, "
                        + $"but shard {receiver.Shard} received it at the previous version"
                );
        }
    }

    private void CheckFirstEntry(Proposal first)
    {
        foreach (SimulatedNode node in cluster.Nodes)
            Require.That(
                first.RanNewAt[node.Id.Value] >= 0,
                $"P18: shard {first.Shard} began at the new version, but node {node.Id} had never run the new release"
            );
    }

    /// <summary>
    /// Checks that a request explains the upgrade: it was not rejected, and every member ran the new release at some moment
    /// between its start and the proposal. A request with an unknown outcome may take effect at any later time.
    /// </summary>
    private void CheckDecision(Proposal decision, IReadOnlyList<UpgradeRequest> requests)
    {
        string upgrade = $"entry {decision.Entry} upgraded shard {decision.Shard} at {decision.AtMicroseconds / 1000} ms";
        UpgradeRequest? oldest = requests.FirstOrDefault(request =>
            request.BeganMicroseconds <= decision.AtMicroseconds && request.MayHaveRaised
        );
        Require.That(oldest is not null, $"P18: {upgrade}, but every request until then was rejected, or there was none");
        MembershipRecord membership = committed[decision.Shard].MembershipAt(decision.Entry.Index)!;
        foreach (SimulatedNode node in cluster.Nodes)
        {
            // Shards order their membership changes independently, so a node that another shard ever removed is not counted.
            bool isMember =
                IsMember(membership, node.Id)
                || Enumerable.Range(0, committed.Count).Any(shard => !_everRemoved.Contains((shard, node.Id)));
            Require.That(
                !isMember || decision.RanNewAt[node.Id.Value] >= oldest.BeganMicroseconds,
                $"P18: {upgrade}, but node {node.Id} had not run the new release since {oldest.Name}"
            );
        }
    }

    /// <summary>An entry that introduces the new version, and the latest time until then at which each node ran it.</summary>
    private sealed record Proposal(LogEntry Entry, long AtMicroseconds, long[] RanNewAt)
    {
        public int Shard => Entry.Header.Shard.Value;
    }
}

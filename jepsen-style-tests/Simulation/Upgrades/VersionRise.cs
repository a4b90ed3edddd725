using RaftQueue.Checkers;
using RaftQueue.Checkers.Model;
using RaftQueue.Consensus;
using RaftQueue.Primitives;

namespace RaftQueue.Simulation;

/// <summary>
/// For <see cref="UpgradeChecker"/>, checks how the shards came to have at least one version, which the messages call new.
/// </summary>
internal sealed class VersionRise(byte version, SimulatedCluster cluster, IReadOnlyList<CommittedLog> committed)
{
    private const long Never = long.MaxValue;

    // Indexed by node id: the latest time at which the node ran a release that supports the version.
    private readonly long[] _ranNewAt = [.. Enumerable.Repeat(-1L, SimulatedNetwork.MaxNodes)];

    private readonly List<Proposal> _proposals = [];
    private readonly HashSet<(int Shard, NodeId Node)> _everRemoved = [];

    // For each shard, the bounds of the indexes at which nodes had an earlier version and the new one.
    private readonly long[] _lastAtPrevious = new long[committed.Count];
    private readonly long[] _firstAtNew = [.. committed.Select(_ => Never)];

    public void OnRunning(NodeId node, byte release)
    {
        if (release >= version)
            _ranNewAt[node.Value] = cluster.Clock.MonotonicMicroseconds;
    }

    public void OnNewEntry(LogEntry entry)
    {
        if (entry.Header.ClusterVersion >= version)
            _proposals.Add(new Proposal(entry, cluster.Clock.MonotonicMicroseconds, [.. _ranNewAt]));
        if (entry.Membership is not { } membership)
            return;
        foreach (SimulatedNode node in cluster.Nodes.Where(node => !IsMember(membership, node.Id)))
            _everRemoved.Add((entry.Header.Shard.Value, node.Id));
    }

    public void OnApplied(ShardId shard, LogIndex index, byte appliedVersion)
    {
        int at = shard.Value;
        if (appliedVersion >= version)
            _firstAtNew[at] = Math.Min(_firstAtNew[at], index.Value);
        else
            _lastAtPrevious[at] = Math.Max(_lastAtPrevious[at], index.Value);
        Require.That(
            _lastAtPrevious[at] < _firstAtNew[at],
            $"P18: shard {shard} has version {version} at index {_firstAtNew[at]} but an earlier one at {_lastAtPrevious[at]}"
        );
    }

    /// <summary>Checks the whole run. Returns whether the cluster rose to exactly this version without a request.</summary>
    public bool Check(IReadOnlyList<UpgradeRequest> requests, GroundTruth truth)
    {
        foreach (ShardGroundTruth shard in truth.Shards)
        {
            CheckAppliedVersions(shard);
            CheckMessages(shard, truth);
        }

        // The first committed proposal decides the upgrade, and the other shards may follow it unconditionally.
        List<Proposal> raises = _proposals.FindAll(IsCommitted);
        foreach (Proposal raise in raises.Where(raise => raise.Entry.Index.Value == 1))
            CheckFirstEntry(raise);
        if (raises is not [{ Entry.Index.Value: > 1 } decision, ..])
            return false;
        bool isAutomatic = decision.Entry.Header.ClusterVersion == ClusterVersions.Automatic;
        if (isAutomatic)
            CheckMembers(decision, sinceMicroseconds: 0, "the start");
        else
            CheckRequest(decision, requests);
        return isAutomatic;
    }

    private static bool IsMember(MembershipRecord membership, NodeId node) =>
        membership.Voters.Concat(membership.Learners).Concat(membership.Outgoing).Any(member => member.Id == node);

    private bool IsCommitted(Proposal proposal) =>
        committed[proposal.Shard].At(proposal.Entry.Index)?.Term == proposal.Entry.Term;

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
    private void CheckRequest(Proposal decision, IReadOnlyList<UpgradeRequest> requests)
    {
        UpgradeRequest? oldest = requests.FirstOrDefault(request =>
            request.BeganMicroseconds <= decision.AtMicroseconds && request.MayHaveRaised
        );
        Require.That(oldest is not null, $"P18: {decision}, but every request until then was rejected, or there was none");
        CheckMembers(decision, oldest.BeganMicroseconds, oldest.Name);
    }

    private void CheckMembers(Proposal decision, long sinceMicroseconds, string since)
    {
        MembershipRecord membership = committed[decision.Shard].MembershipAt(decision.Entry.Index)!;
        foreach (SimulatedNode node in cluster.Nodes)
        {
            // Shards order their membership changes independently, so a node that another shard ever removed is not counted.
            bool isMember =
                IsMember(membership, node.Id)
                || Enumerable.Range(0, committed.Count).Any(shard => !_everRemoved.Contains((shard, node.Id)));
            Require.That(
                !isMember || decision.RanNewAt[node.Id.Value] >= sinceMicroseconds,
                $"P18: {decision}, but node {node.Id} had not run the new release since {since}"
            );
        }
    }

    /// <summary>An entry that introduces the new version, and the latest time until then at which each node ran it.</summary>
    private sealed record Proposal(LogEntry Entry, long AtMicroseconds, long[] RanNewAt)
    {
        public int Shard => Entry.Header.Shard.Value;

        public override string ToString() => $"entry {Entry} upgraded shard {Shard} at {AtMicroseconds / 1000} ms";
    }
}

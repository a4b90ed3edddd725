using RaftQueue.Consensus;
using RaftQueue.Primitives;
using RaftQueue.Runtime;
using RaftQueue.TestKit;

namespace RaftQueue.Simulation;

/// <summary>
/// Tracks which nodes have intact copies of the data, so that a run never injects more corruption than the guarantees cover.
/// Simulation/README.md states the rule and why it is sufficient.
/// </summary>
internal sealed class CorruptionBudget(SimulatedCluster cluster, int shards)
{
    private readonly LogIndex[] _committed = new LogIndex[shards];

    /// <summary>
    /// The nodes that do not count as holding an intact copy of the data. Initially this is every node, because a node cannot
    /// vote until it has received the cluster's first entry.
    /// </summary>
    private readonly Dictionary<NodeId, Impairment> _impairments = cluster.Nodes.ToDictionary(
        node => node.Id,
        _ => new Impairment(0, 0)
    );
    private readonly Dictionary<NodeId, LogIndex[]> _lastKnown = [];
    private readonly Dictionary<(NodeId Node, int Shard), MembershipRecord> _memberships = [];

    /// <summary>
    /// Whether nodes acknowledge entries that a power loss can still destroy (<see cref="Durability.QuorumMemory"/>).
    /// </summary>
    public bool RepliesFromMemory { get; set; }

    /// <summary>The number of times that a node lost power with unsynced writes.</summary>
    public int TailsLost { get; private set; }

    /// <summary>
    /// Whether the cluster has finished bootstrapping, meaning that at some point a majority of the nodes could vote and had
    /// intact copies of all committed entries.
    /// </summary>
    public bool HasBegun { get; private set; }

    private int Majority => (cluster.Nodes.Count / 2) + 1;

    /// <summary>
    /// Records each shard's highest commit index and marks recovered nodes as intact. Called before a node stops and before
    /// deciding whether to allow a fault, because an entry that any node knew to be committed must survive even if that node is
    /// gone.
    /// </summary>
    public void Observe()
    {
        foreach (SimulatedNode node in cluster.Nodes)
        {
            if (node.Node is not { } running)
                continue;
            if (!_lastKnown.TryGetValue(node.Id, out LogIndex[]? last))
                _lastKnown.Add(node.Id, last = new LogIndex[shards]);
            foreach (ShardReplica shard in running.Parts.Replica.Shards)
            {
                int at = shard.Shard.Value;
                if (shard.Raft.CommitIndex > _committed[at])
                    _committed[at] = shard.Raft.CommitIndex;
                last[at] = shard.Raft.LastIndex;
                if (shard.Raft.Membership is { } membership)
                    _memberships[(node.Id, at)] = membership;
            }
        }

        foreach ((NodeId id, Impairment impairment) in _impairments.ToList())
        {
            SimulatedNode node = cluster[id.Value];
            if (node.Lives > impairment.Life && HoldsWhatIsCommitted(node) && !HasLatentCorruption(node))
                _impairments.Remove(id);
        }

        HasBegun |= cluster.Nodes.Count(IsIntact) >= Majority;
    }

    /// <summary>
    /// Returns whether no injected corruption can be affecting either the node's stored data or the state that it built from that
    /// data.
    /// </summary>
    public bool IsIntact(SimulatedNode node) => !_impairments.ContainsKey(node.Id) && !cluster.CorruptedStates.Has(node.Id);

    /// <summary>
    /// Returns whether these nodes alone form a majority in every membership that any node has or was last seen with.
    /// </summary>
    public bool FormsQuorum(IEnumerable<SimulatedNode> nodes)
    {
        HashSet<NodeId> ids = [.. nodes.Select(node => node.Id)];
        bool IsMajority(IReadOnlyList<MemberInfo> voters) => voters.Count(voter => ids.Contains(voter.Id)) > voters.Count / 2;
        return _memberships.Values.All(known => IsMajority(known.Voters) && (!known.IsJoint || IsMajority(known.Outgoing)));
    }

    /// <summary>
    /// Returns null if a voter may be removed from a shard because a majority of the remaining voters is intact; otherwise the
    /// reason why not.
    /// </summary>
    public string? RejectsRemoval(MembershipRecord membership, NodeId removed)
    {
        List<MemberInfo> rest = [.. membership.Voters.Where(voter => voter.Id != removed)];
        if (rest.Count < Majority)
            return "too few voters would remain";
        return rest.Count(voter => IsIntact(cluster[voter.Id.Value])) > rest.Count / 2
            ? null
            : "too few of the remaining voters are intact";
    }

    /// <summary>Returns null if the victim's data may be corrupted; otherwise the reason why not.</summary>
    /// <remarks>
    /// A majority of the members, excluding the victim, must have intact and durable copies of all committed entries, and every
    /// entry in the victim's log must be committed.
    /// </remarks>
    public string? Rejects(SimulatedNode victim)
    {
        Observe();
        int others = cluster.Nodes.Count(node => node != victim && IsIntact(node) && HoldsWhatIsCommitted(node));
        if (others < Majority)
            return $"only {others} other nodes have all committed entries";
        bool isSettled =
            _lastKnown.TryGetValue(victim.Id, out LogIndex[]? last)
            && Enumerable.Range(0, shards).All(shard => last[shard] <= _committed[shard]);
        return isSettled ? null : "its log holds entries that are not committed";
    }

    /// <summary>
    /// Returns null if data on the victim's disk may be corrupted; otherwise the reason why not. In addition to the conditions of
    /// <c>Rejects</c>, if nodes acknowledge entries before syncing them, the victim's log must be fully synced. Recovery would
    /// mistake corruption in the unsynced part for a torn write.
    /// </summary>
    public string? RejectsCorruption(SimulatedNode victim) => LosesTail(victim) ? "its log is not synced" : Rejects(victim);

    /// <summary>
    /// Returns null if the victim may lose power; otherwise the reason why not. If nodes acknowledge entries before syncing them
    /// (quorum-memory mode), a power loss can destroy acknowledged entries, so it is allowed only if a majority of other nodes
    /// have them.
    /// </summary>
    public string? RejectsPowerLoss(SimulatedNode victim) => LosesTail(victim) ? Rejects(victim) : null;

    /// <summary>
    /// Must be called immediately before a node loses power. If the node will lose unsynced entries that it has acknowledged, it
    /// counts as damaged until it has all committed entries again. This limits the faults that may be injected into other nodes.
    /// </summary>
    public void LosesPower(SimulatedNode victim)
    {
        if (!LosesTail(victim))
            return;
        TailsLost++;
        _impairments[victim.Id] = new Impairment(
            victim.Lives,
            _impairments.TryGetValue(victim.Id, out Impairment? old) ? old.LogCorruptions : 0
        );
    }

    private bool LosesTail(SimulatedNode victim) => RepliesFromMemory && StoredCopies.HasUnsyncedLog(victim.Disk);

    /// <summary>
    /// Returns null if this corruption of the hard state (term and vote) may be injected: a restarting node would still find the
    /// newest copy, or detect that it may be lost. Otherwise returns the reason: an older copy would be mistaken for the newest.
    /// </summary>
    /// <remarks>
    /// The hard state is stored in two files. The newest copy in one file may be corrupted in any way while the other file also
    /// has it. If the other file's copy is already invalid, only detectable corruption is allowed.
    /// </remarks>
    public static string? RejectsHardState(FakeDisk disk, HardStateCorruption corruption)
    {
        long newest = 0;
        for (int file = 0; file < StoredCopies.HardStates.Length; file++)
        {
            for (int slot = 0; slot < StoredCopies.Slots; slot++)
                newest = Math.Max(newest, StoredCopies.GenerationAtSlot(disk, file, slot));
        }

        if (StoredCopies.GenerationAtSlot(disk, corruption.File, corruption.Slot) < newest)
            return null;
        long other = StoredCopies.GenerationAtSlot(disk, 1 - corruption.File, corruption.Slot);
        return other == newest || (other == 0 && corruption.IsDetectable)
            ? null
            : "an older copy of the hard state would be used";
    }

    /// <summary>
    /// Returns whether the node's log was corrupted more than once since it was last intact. Such corruption may be undetectable,
    /// because it can destroy both some entries and the later record that says they were synced.
    /// </summary>
    public bool IsLogCorruptedTwice(SimulatedNode node) =>
        _impairments.TryGetValue(node.Id, out Impairment? impairment) && impairment.LogCorruptions > 1;

    /// <summary>
    /// Records corruption of a node's data. The node is not intact until it has restarted, has all committed entries, and has
    /// overwritten any corrupt data that a start does not read.
    /// </summary>
    public void RecordCorruption(SimulatedNode victim, CorruptedParts part)
    {
        int times = _impairments.TryGetValue(victim.Id, out Impairment? old) ? old.LogCorruptions : 0;
        _impairments[victim.Id] = new Impairment(victim.Lives, times + (part == CorruptedParts.Log ? 1 : 0));
        victim.CorruptedParts |= part;
    }

    /// <summary>Records that a node restarts with an empty disk, which has neither the old corruption nor any data.</summary>
    public void Wiped(SimulatedNode victim)
    {
        _impairments[victim.Id] = new Impairment(victim.Lives, 0);
        victim.CorruptedParts = CorruptedParts.None;
    }

    /// <summary>
    /// Returns whether corruption that a restart need not detect remains on the disk: in a checkpoint page, or in one copy of the
    /// hard state or identity. Log corruption does not count, because startup reads the whole log.
    /// </summary>
    private static bool HasLatentCorruption(SimulatedNode node) =>
        (StoredCopies.CorruptionOn(node.Disk) & ~CorruptedParts.Log) != CorruptedParts.None;

    private bool HoldsWhatIsCommitted(SimulatedNode node)
    {
        if (node.Node is not { } running)
            return false;
        foreach (ShardReplica shard in running.Parts.Replica.Shards)
        {
            RaftNode raft = shard.Raft;
            bool isMember =
                raft.Membership is { IsJoint: false } membership
                && membership.IsVoter(node.Id)
                && membership.Contains(node.Id, running.Parts.Shared.Incarnation)
                && raft.MembershipIndex.Value > 0
                && raft.CommitIndex >= raft.MembershipIndex;
            if (!isMember || !raft.CanVote || raft.DurableIndex < _committed[shard.Shard.Value])
                return false;
        }

        return true;
    }

    private sealed record Impairment(int Life, int LogCorruptions);
}

using RaftQueue.Consensus;
using RaftQueue.Primitives;

namespace RaftQueue.Simulation;

/// <summary>
/// Scripted fault sequences, each designed to expose a particular mutant (a deliberate bug). Their timing assumes an election
/// timeout of 300 ms: a node that hears from no leader campaigns after 300 to 600 ms, and a leader that hears from no follower
/// steps down after the same time.
/// </summary>
internal static class DirectedScenarios
{
    /// <summary>
    /// A <c>FaultEvent.Salt</c> that makes a network cut leave connections open (any even value does), so that nodes notice the
    /// cut only through timeouts.
    /// </summary>
    private const ulong KeepConnections = 2;

    private static FaultTarget Leader => FaultTarget.LeaderOf(0);

    /// <summary>
    /// The leader dies while the other two nodes briefly cannot reach each other, so both campaign in the same term.
    /// </summary>
    public static FaultEvent[] VotesSplit(SplitMix64 random)
    {
        var events = new List<FaultEvent>();
        long clogMs = 30 + random.NextBelow(30);
        for (int from = 1; from <= 3; from++)
        {
            for (int to = 1; to <= 3; to++)
            {
                if (from != to)
                    events.Add(new FaultEvent(0, FaultKind.Clog, Node(from), Node(to), clogMs));
            }
        }

        events.Add(new FaultEvent(1, FaultKind.Die, Leader, DurationMs: 500));
        return [.. events];
    }

    /// <summary>
    /// The leader, node 1, is cut off, but responses sent before the cut reach it late: node 2's just before it would step down,
    /// and node 3's after another leader has been elected. Node 1 must not use them to confirm a read.
    /// </summary>
    public static FaultEvent[] ResponsesArriveLate(SplitMix64 random)
    {
        long lateMs = 800 + random.NextBelow(60);
        return
        [
            .. LedBy(1),
            new FaultEvent(340, FaultKind.Clog, Node(2), Node(1), 220),
            new FaultEvent(340, FaultKind.Clog, Node(3), Node(1), lateMs - 340),
            .. Cut(402, 700, (1, 2), (1, 3), (2, 1), (3, 1)),
        ];
    }

    /// <summary>
    /// In a five-node cluster, node 1 transfers leadership to node 3 but never learns that node 3 took over. Only node 2 keeps
    /// responding to node 1, which must not count those responses as a quorum for reads.
    /// </summary>
    public static FaultEvent[] OneFollowerStays(SplitMix64 random) =>
        [
            .. LedBy(1),
            new FaultEvent(400, FaultKind.HandOver, Leader, Node(3)),
            .. Cut(400, 700 + random.NextBelow(100), (3, 1), (4, 1), (5, 1), (3, 2), (4, 2), (5, 2)),
        ];

    /// <summary>
    /// Node 5 learns of a new leader while its disk hangs, so it cannot persist the new term. It then crashes, restarts and
    /// reconnects to the old leader, which does not yet know that it was deposed.
    /// </summary>
    public static FaultEvent[] TermIsForgotten(SplitMix64 random)
    {
        long diesMs = 830 + random.NextBelow(40);
        return
        [
            .. LedBy(1),
            new FaultEvent(340, FaultKind.Clog, Node(2), Node(1), 260),
            new FaultEvent(340, FaultKind.Clog, Node(3), Node(1), 260),
            .. Cut(402, diesMs - 402, (1, 2), (1, 3), (1, 4), (1, 5), (2, 1), (3, 1), (4, 1), (5, 1)),
            new FaultEvent(402, FaultKind.HangLog, Node(5), DurationMs: 1_000, Salt: KeepConnections),
            .. Cut(diesMs, 400, (1, 2), (1, 3), (1, 4), (2, 1), (3, 1), (4, 1), (5, 2), (5, 3), (5, 4), (2, 5), (3, 5), (4, 5)),
            new FaultEvent(diesMs + 1, FaultKind.Die, Node(5), DurationMs: 3),
        ];
    }

    /// <summary>
    /// Node 3 leads and is isolated. One of the other two nodes is elected. The remaining node loses its disk and reconnects to
    /// node 3 while the new leader is isolated. The wiped node must not vote a second time in the same term.
    /// </summary>
    public static FaultEvent[] VoterIsWiped(SplitMix64 random)
    {
        long wipedMs = 1_000 + random.NextBelow(60);
        return
        [
            .. LedBy(3),
            new FaultEvent(400, FaultKind.Isolate, Node(3), DurationMs: wipedMs + 60 - 400, Salt: KeepConnections),
            new FaultEvent(400, FaultKind.LoseMessages, Node(1), DurationMs: 1_400, Amount: (long)MessageKind.Append),
            new FaultEvent(400, FaultKind.LoseMessages, Node(2), DurationMs: 1_400, Amount: (long)MessageKind.Append),
            new FaultEvent(wipedMs, FaultKind.Wipe, Node(2), DurationMs: 20),
            // Either node 1 or node 2 may have been elected, so try to wipe both. The simulator skips the wipe of the new leader,
            // because no other node has its latest entry.
            new FaultEvent(wipedMs + 1, FaultKind.Wipe, Node(1), DurationMs: 20),
            new FaultEvent(wipedMs + 55, FaultKind.Isolate, Leader, DurationMs: 700, Salt: KeepConnections),
        ];
    }

    /// <summary>
    /// Node 5 restarts with an empty disk and reaches only the leader, node 1, which appends a membership change for it that
    /// cannot commit. The other three nodes elect a new leader, whose log later overwrites that change.
    /// </summary>
    public static FaultEvent[] MembershipIsOverwritten(SplitMix64 random) =>
        [
            .. LedBy(1),
            new FaultEvent(395, FaultKind.Wipe, Node(5), DurationMs: 20),
            .. Cut(398, 1_400 + random.NextBelow(300), [.. Pairs([1, 5], [2, 3, 4])]),
        ];

    /// <summary>
    /// Node 3 restarts with an empty disk. Node 2 is isolated just as the leader, node 1, makes node 3 a voter again, so the
    /// joint membership has a majority of the new voters but not of the old ones.
    /// </summary>
    public static FaultEvent[] NewVoterAndHalfAreAlone(SplitMix64 random) =>
        [
            .. LedBy(1),
            new FaultEvent(395, FaultKind.Wipe, Node(3), DurationMs: 20),
            new FaultEvent(398, FaultKind.Clog, Node(3), Node(1), 500),
            new FaultEvent(890 + random.NextBelow(10), FaultKind.Isolate, Node(2), DurationMs: 700, Salt: KeepConnections),
        ];

    /// <summary>
    /// Node 1 leads and cannot replicate the entries that it accepts. A second node leads briefly, and node 1 then rejoins under
    /// a third leader.
    /// </summary>
    public static FaultEvent[] TwoLeadersLater(SplitMix64 random)
    {
        long backMs = 870 + random.NextBelow(60);
        var events = new List<FaultEvent>(LedBy(1))
        {
            new(400, FaultKind.Isolate, Node(1), DurationMs: backMs - 400, Salt: KeepConnections),
        };
        for (int turn = 0; turn < 4; turn++)
            events.Add(new FaultEvent(720 + (turn * 40), FaultKind.HandOver, Leader, Node(2 + (turn % 2))));
        return [.. events];
    }

    /// <summary>
    /// The leader, node 1, is isolated and appends many entries that cannot commit. It rejoins just as the new leader dies, with
    /// a longer log from an older term, and must not win the election.
    /// </summary>
    public static FaultEvent[] LongerTailReturns(SplitMix64 random)
    {
        long backMs = 850 + random.NextBelow(120);
        return
        [
            .. LedBy(1),
            new FaultEvent(400, FaultKind.Isolate, Node(1), DurationMs: backMs + 1 - 400, Salt: KeepConnections),
            new FaultEvent(backMs, FaultKind.Die, Leader, DurationMs: 900),
        ];
    }

    /// <summary>
    /// The leader, node 1, is isolated. Node 2 requests the vote of node 3, whose disk hangs. Node 3 then restarts and can reach
    /// only node 1. If it had sent its vote before persisting it, it could now vote twice in one term.
    /// </summary>
    public static FaultEvent[] VoteIsForgotten(SplitMix64 random)
    {
        long diesMs = 1_000 + random.NextBelow(60);
        return
        [
            .. LedBy(1),
            new FaultEvent(400, FaultKind.Isolate, Node(1), DurationMs: diesMs + 2 - 400, Salt: KeepConnections),
            new FaultEvent(402, FaultKind.HangLog, Node(3), DurationMs: 2_000),
            new FaultEvent(diesMs, FaultKind.Isolate, Node(2), DurationMs: 900, Salt: KeepConnections),
            new FaultEvent(diesMs + 1, FaultKind.Die, Node(3), DurationMs: 3),
        ];
    }

    /// <summary>
    /// Transfers leadership to node 2 and drops all messages that it sends from then on. Node 2 campaigns unheard, so its term
    /// exceeds that of the leader, which remains leader.
    /// </summary>
    public static FaultEvent[] TransferToMuteNode(SplitMix64 random) =>
        [
            .. LedBy(1),
            new FaultEvent(400, FaultKind.HandOver, Leader, Node(2)),
            new FaultEvent(400, FaultKind.Mute, Node(2), DurationMs: 700 + random.NextBelow(300), Salt: KeepConnections),
        ];

    /// <summary>
    /// Node 5 restarts with an empty disk, which starts a membership change. The leader commits the joint membership but dies
    /// before the others receive the final one, so the next leader inherits an unfinished change.
    /// </summary>
    public static FaultEvent[] LeaderDiesInAChange(SplitMix64 random) =>
        [
            .. LedBy(1),
            new FaultEvent(395, FaultKind.Wipe, Node(5), DurationMs: 20),
            new FaultEvent(398, FaultKind.Clog, Node(2), Node(1), 110),
            new FaultEvent(398, FaultKind.Clog, Node(3), Node(1), 110),
            new FaultEvent(398, FaultKind.Clog, Node(4), Node(1), 110),
            new FaultEvent(490, FaultKind.LoseMessages, Node(1), DurationMs: 600, Amount: (long)MessageKind.Append),
            new FaultEvent(600 + random.NextBelow(40), FaultKind.Die, Node(1), DurationMs: 600),
        ];

    /// <summary>A leader is elected, one copy of a node's hard state is corrupted, and that node restarts.</summary>
    public static FaultEvent[] HardStateIsCorrupted(SplitMix64 random)
    {
        FaultTarget node = Node(1 + (int)random.NextBelow(3));
        return
        [
            new FaultEvent(0, FaultKind.HandOver, Leader, Node(1 + (int)random.NextBelow(3))),
            .. Enumerable.Range(0, 4).Select(attempt => new FaultEvent(300 + (attempt * 37), FaultKind.CorruptHardState, node)),
            new FaultEvent(450 + random.NextBelow(100), FaultKind.Die, node, DurationMs: 20),
        ];
    }

    /// <summary>A node's log is corrupted, and the node restarts.</summary>
    public static FaultEvent[] LogIsCorrupted(SplitMix64 random)
    {
        FaultTarget node = Node(1 + (int)random.NextBelow(3));
        return
        [
            new FaultEvent(0, FaultKind.CorruptLog, node),
            new FaultEvent(20 + random.NextBelow(100), FaultKind.Die, node, DurationMs: 20),
        ];
    }

    /// <summary>The upgrade is requested while node 3, which has never run the new release, is down.</summary>
    public static FaultEvent[] OldNodeIsDownDuringUpgrade(SplitMix64 random) =>
        [
            .. RolledForward(1, 2),
            new FaultEvent(0, FaultKind.Die, Node(3), DurationMs: 2_500),
            new FaultEvent(1_500 + random.NextBelow(100), FaultKind.RequestUpgrade, Leader),
        ];

    /// <summary>The node that received the upgrade request dies when only the first shard has the new version.</summary>
    public static FaultEvent[] UpgradeIsInterrupted(SplitMix64 random) =>
        [
            .. RolledForward(1, 2, 3),
            new FaultEvent(1_500, FaultKind.RequestUpgrade, Leader),
            new FaultEvent(1_550 + random.NextBelow(30), FaultKind.Die, Leader, DurationMs: 200),
        ];

    private static IEnumerable<FaultEvent> RolledForward(params int[] numbers) =>
        numbers.SelectMany(number =>
            (FaultEvent[])[new(0, FaultKind.InstallNewRelease, Node(number)), new(0, FaultKind.Die, Node(number), DurationMs: 20)]
        );

    private static FaultTarget Node(int number) => FaultTarget.Node(number);

    /// <summary>
    /// Returns the leadership transfers that make the given node the leader by about 350 ms into the scenario, unless an earlier
    /// fault prevents it.
    /// </summary>
    private static FaultEvent[] LedBy(int number) =>
        [
            new FaultEvent(0, FaultKind.HandOver, Leader, Node(number)),
            new FaultEvent(200, FaultKind.HandOver, Leader, Node(number)),
        ];

    private static IEnumerable<FaultEvent> Cut(long atMs, long durationMs, params (int From, int To)[] links) =>
        links.Select(link => new FaultEvent(
            atMs,
            FaultKind.CutOneWay,
            Node(link.From),
            Node(link.To),
            durationMs,
            Salt: KeepConnections
        ));

    private static IEnumerable<(int From, int To)> Pairs(int[] ones, int[] others)
    {
        foreach (int one in ones)
        {
            foreach (int other in others)
            {
                yield return (one, other);
                yield return (other, one);
            }
        }
    }
}

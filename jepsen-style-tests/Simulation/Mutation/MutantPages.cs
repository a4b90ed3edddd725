using RaftQueue.Primitives;
using static RaftQueue.Simulation.FaultPattern;
using static RaftQueue.Simulation.Shapes;

namespace RaftQueue.Simulation;

/// <summary>
/// Lists the mutants (deliberate bugs) in page eviction, checkpoints and checkpoint transfers, each with the simulated runs that
/// expose it soonest.
/// </summary>
internal static class MutantPages
{
    private const long SlowBytesPerMs = 400;

    public static IReadOnlyList<MutantCase> Caught { get; } =
    [
        new(Mutant.StalePageAfterEviction, "P10", 20, Busy(Often(Die, Disconnect))),
        new(Mutant.SuperblockBeforePages, "P10", 60, VeryBig(Rounds(3, 6, 2_000, PowerFailsWhileTheLogHangs))),
        new(Mutant.SlotReusedUnderReader, "P10", 60, SlowTransfers(VeryBig(Rounds(3, 2, 16_000, NodeLosesEverything)), 100)),
        new(Mutant.PagesOfAnotherIndex, "P10", 60, SlowTransfers(VeryBig(Rounds(3, 2, 8_000, TransfersBreak)))),
        new(Mutant.VoteFloorLost, "P10", 25, Often(CorruptDisk, Die)),
        new(Mutant.LocalByteInRootPage, "P10", 10, Often(Die)),
        new(Mutant.LocalByteInJobPage, "P10", 10, Often(Die)),
    ];

    /// <summary>The power fails while a written checkpoint is waiting for the log to become durable up to its index.</summary>
    private static FaultEvent[] PowerFailsWhileTheLogHangs(SplitMix64 random)
    {
        FaultTarget node = FaultTarget.Node(1 + (int)random.NextBelow(3));
        long hangMs = 200 + random.NextBelow(400);
        return
        [
            new FaultEvent(0, FaultKind.HangLog, node, DurationMs: hangMs + 50),
            new FaultEvent(hangMs, FaultKind.LosePower, node, DurationMs: 200),
        ];
    }

    /// <summary>Wipes a random node's disk, so that the node has to fetch its whole state from its peers.</summary>
    private static FaultEvent[] NodeLosesEverything(SplitMix64 random) =>
        [new FaultEvent(0, FaultKind.Wipe, FaultTarget.Node(1 + (int)random.NextBelow(3)), DurationMs: 200)];

    /// <summary>
    /// Erases one node's disk, and then repeatedly interrupts the checkpoint transfers with which that node catches up.
    /// </summary>
    private static FaultEvent[] TransfersBreak(SplitMix64 random)
    {
        int lost = 1 + (int)random.NextBelow(3);
        var events = new List<FaultEvent> { new(0, FaultKind.Wipe, FaultTarget.Node(lost), DurationMs: 200) };
        for (long atMs = 700; atMs < 7_000; atMs += 900 + random.NextBelow(900))
        {
            foreach (int from in new[] { 1, 2, 3 }.Where(id => id != lost))
            {
                events.Add(
                    new FaultEvent(atMs, FaultKind.BreakTransfers, FaultTarget.Node(from), FaultTarget.Node(lost), DurationMs: 50)
                );
            }
        }

        return [.. events];
    }

    /// <summary>Makes checkpoint transfers so slow that the sender writes newer checkpoints in the meantime.</summary>
    private static Func<ulong, RunCase> SlowTransfers(Func<ulong, RunCase> shape, long bytesPerMs = SlowBytesPerMs) =>
        seed =>
        {
            RunCase run = shape(seed);
            return run with
            {
                Plan = run.Plan with { NetworkConditions = run.Plan.NetworkConditions with { TransferBytesPerMs = bytesPerMs } },
            };
        };
}

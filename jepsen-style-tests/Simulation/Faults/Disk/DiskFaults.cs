using RaftQueue.Primitives;
using RaftQueue.TestKit;

namespace RaftQueue.Simulation;

/// <summary>Injects disk faults other than crashes: errors, lack of space, slowness and corruption of stored data.</summary>
internal sealed class DiskFaults(FaultContext context)
{
    private const int SectorBytes = 512;
    private const int BlockBytes = 4096;
    private const string Directory = "/data";
    private const long AttemptWindowMicroseconds = 140_000;

    private readonly Dictionary<NodeId, (FaultKind Kind, long At)> _lastCorruption = [];

    /// <summary>The number of hard state corruptions, by kind.</summary>
    public SortedDictionary<string, int> HardStates { get; } = new(StringComparer.Ordinal);

    /// <summary>Injects a fault. Returns null on success, or the reason why it cannot be injected.</summary>
    public string? Inject(FaultEvent fault, SimulatedNode node)
    {
        switch (fault.Kind)
        {
            case FaultKind.HangLog:
                return Hold(Loop.Log, fault, node);
            case FaultKind.HangCheckpoint:
                Hold(Loop.Eviction, fault, node);
                Hold(Loop.Segments, fault, node);
                return Hold(Loop.Checkpoint, fault, node);
            case FaultKind.HangApply:
                return Hold(Loop.Apply, fault, node);
            case FaultKind.SlowApply:
                context.Report($"node {node.Id}: every slice of apply takes {fault.Amount} us for {fault.DurationMs} ms");
                node.Loops?.Slow(Loop.Apply, fault.Amount, EndOf(fault, node));
                return null;
            case FaultKind.SlowDisk:
                context.Report($"node {node.Id}: every write takes {fault.Amount} us for {fault.DurationMs} ms");
                foreach (string loop in (string[])[Loop.Log, Loop.Segments, Loop.Checkpoint, Loop.Eviction])
                    node.Loops?.Slow(loop, fault.Amount, EndOf(fault, node));
                return null;
            case FaultKind.FailSync:
                return Fail(DiskOperation.DataSync, fault, node);
            case FaultKind.FailWrite:
                return Fail(DiskOperation.Write, fault, node);
            case FaultKind.FailRead:
                return Fail(DiskOperation.Read, fault, node);
            case FaultKind.FailCreate:
                return Fail(DiskOperation.Create, fault, node);
            case FaultKind.FailAllocate:
                return Fail(DiskOperation.Allocate, fault, node);
            case FaultKind.FailSetLength:
                return Fail(DiskOperation.SetLength, fault, node);
            case FaultKind.FailRename:
                return Fail(DiskOperation.Rename, fault, node);
            case FaultKind.FailDelete:
                return Fail(DiskOperation.Delete, fault, node);
            case FaultKind.FailSyncDirectory:
                return Fail(DiskOperation.SyncDirectory, fault, node);
            case FaultKind.BreakDisk:
                return Break(fault, node);
            case FaultKind.FullDisk:
                return Fill(fault, node);
            default:
                return context.Budget.RejectsCorruption(node) ?? Corrupt(fault, node);
        }
    }

    private string? Hold(string loop, FaultEvent fault, SimulatedNode node)
    {
        context.Report($"node {node.Id}: the {loop} loop stalls for {fault.DurationMs} ms");
        node.Loops?.Hold(loop, EndOf(fault, node));
        return null;
    }

    /// <summary>Returns the time at which the fault ends, converted to the node's own clock.</summary>
    private long EndOf(FaultEvent fault, SimulatedNode node) => node.Clock.ToOwn(context.Now + (fault.DurationMs * 1000));

    private string? Fail(DiskOperation operation, FaultEvent fault, SimulatedNode node)
    {
        context.Report($"node {node.Id}: {operation} call number {fault.Amount} from now will fail");
        node.Disk.FailNext(operation, (int)fault.Amount);
        node.FailSalt = fault.Salt;
        return null;
    }

    private string? Break(FaultEvent fault, SimulatedNode node)
    {
        FakeDisk disk = node.Disk;
        disk.Broken = fault.Amount == 0 ? BrokenParts.Writes : BrokenParts.All;
        node.FailSalt = fault.Salt;
        context.Report($"node {node.Id}: {disk.Broken} fail on its disk for {fault.DurationMs} ms");
        context.Later(fault.DurationMs, () =>
        {
            disk.Broken = BrokenParts.None;
            bool replaced = (fault.Salt & 1) == 1 && node.Disk == disk && context.Budget.Rejects(node) is null;
            context.Report($"node {node.Id}: its disk {(replaced ? "is replaced" : "works again")}");
            if (replaced)
                context.Replace(node);
        });
        return null;
    }

    private string? Fill(FaultEvent fault, SimulatedNode node)
    {
        FakeDisk disk = node.Disk;
        disk.CapacityBytes = disk.UsedBytes + fault.Amount;
        context.Report($"node {node.Id}: {fault.Amount} bytes are left on the disk for {fault.DurationMs} ms");
        context.Later(fault.DurationMs, () => disk.CapacityBytes = null);
        return null;
    }

    private string? Corrupt(FaultEvent fault, SimulatedNode node)
    {
        // The fault schedule lists each corruption several times in a row, because the simulator often rejects an attempt to
        // inject it. Skip the remaining attempts once one has succeeded.
        bool isDone =
            _lastCorruption.TryGetValue(node.Id, out (FaultKind Kind, long At) last)
            && last.Kind == fault.Kind
            && context.Now - last.At < AttemptWindowMicroseconds;
        if (isDone)
            return "an earlier attempt already injected it";
        var random = new SplitMix64(fault.Salt);
        if (fault.Kind == FaultKind.CorruptHardState)
            return CorruptHardState(node, random);
        string? path = fault.Kind switch
        {
            FaultKind.CorruptLog => PickFile(
                node,
                $"{Directory}/wal",
                name => name.EndsWith(".seg", StringComparison.Ordinal),
                random
            ),
            FaultKind.CorruptCheckpoint => PickFile(
                node,
                $"{Directory}/shard-{fault.Amount}",
                name => name == "checkpoint",
                random
            ),
            FaultKind.CorruptIdentity => PickFile(
                node,
                Directory,
                name => name.StartsWith("identity", StringComparison.Ordinal),
                random
            ),
            _ => throw new InvalidOperationException($"unsupported disk fault kind {fault.Kind}"),
        };
        long used = path is null ? 0 : node.Disk.UsedLengthOf(path);
        if (used == 0)
            return "there is nothing to corrupt";
        string what = Corrupt(node.Disk, path!, used, random, onlyFlips: fault.Kind == FaultKind.CorruptIdentity);
        RecordCorruption(fault.Kind, node, $"{path}: {what}");
        return null;
    }

    private void RecordCorruption(FaultKind kind, SimulatedNode node, string what)
    {
        context.Budget.RecordCorruption(
            node,
            kind switch
            {
                FaultKind.CorruptLog => CorruptedParts.Log,
                FaultKind.CorruptCheckpoint => CorruptedParts.Checkpoints,
                FaultKind.CorruptHardState => CorruptedParts.HardState,
                _ => CorruptedParts.Identity,
            }
        );
        _lastCorruption[node.Id] = (kind, context.Now);
        context.Report($"node {node.Id}: {what}");
    }

    private string? CorruptHardState(SimulatedNode node, SplitMix64 random)
    {
        if (HardStateCorruption.Draw(node.Disk, random) is not { } corruption)
            return "there is nothing to corrupt";
        if (CorruptionBudget.RejectsHardState(node.Disk, corruption) is { } reason)
            return reason;
        corruption.Apply(node.Disk);
        RunTally.Count(HardStates, corruption.Way.ToString());
        RecordCorruption(FaultKind.CorruptHardState, node, $"{corruption}");
        return null;
    }

    private static string Corrupt(FakeDisk disk, string path, long used, SplitMix64 random, bool onlyFlips)
    {
        long blocks = (used + BlockBytes - 1) / BlockBytes;
        long block = random.NextBelow(blocks) * BlockBytes;
        switch (onlyFlips ? 0 : random.NextBelow(4))
        {
            case 1 when blocks > 1:
                long from = random.NextBelow(blocks) * BlockBytes;
                disk.CopyBlock(path, from, block, BlockBytes);
                return $"the data at {from} was also written to {block}";
            case 2:
                disk.Blank(path, block, SectorBytes * (1 + (int)random.NextBelow(8)));
                return $"zeroed from offset {block}";
            case 3:
                disk.MakeStale(path, block, SectorBytes * (1 + (int)random.NextBelow(8)));
                return $"the block at {block} reverts to its previous contents";
            default:
                long offset = random.NextBelow(used);
                disk.FlipBit(path, offset, (int)random.NextBelow(8));
                return $"a bit of byte {offset} flips";
        }
    }

    private static string? PickFile(SimulatedNode node, string directory, Func<string, bool> fits, SplitMix64 random)
    {
        List<string> names = [.. node.Disk.ListFiles(directory).Where(fits)];
        return names.Count == 0 ? null : $"{directory}/{names[(int)random.NextBelow(names.Count)]}";
    }
}

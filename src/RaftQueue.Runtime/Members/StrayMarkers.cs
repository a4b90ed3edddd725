using System.Globalization;
using RaftQueue.Primitives;

namespace RaftQueue.Runtime;

/// <summary>
/// An empty file for each witness of a stray node. Once the real cluster has removed the node, no peer repeats the evidence, so
/// a restart would otherwise let it confirm jobs again. Used on the replica loop.
/// </summary>
internal sealed class StrayMarkers(CheckpointLoop checkpoints, CheckpointFiles files)
{
    private const string Prefix = "stray-";

    private volatile bool _mustRetry;

    /// <summary>The witnesses that were last saved, in order.</summary>
    public NodeId[] Witnesses { get; private set; } = Read(files);

    /// <summary>Replaces the files. If the disk is full, the next call tries again.</summary>
    public void Save(NodeId[] witnesses)
    {
        if (!_mustRetry && witnesses.SequenceEqual(Witnesses))
            return;
        (Witnesses, _mustRetry) = (witnesses, false);
        checkpoints.Post(new CheckpointTask(() => Write(witnesses)));
    }

    private static NodeId[] Read(CheckpointFiles files) =>
        [.. files.Disk.ListFiles(files.DirectoryOf(default)).Select(WitnessIn).Where(static peer => !peer.IsNone).Order()];

    private static NodeId WitnessIn(string fileName) =>
        fileName.StartsWith(Prefix, StringComparison.Ordinal)
        && int.TryParse(fileName.AsSpan(Prefix.Length), NumberStyles.None, CultureInfo.InvariantCulture, out int id)
            ? new NodeId(id)
            : NodeId.None;

    private void Write(NodeId[] witnesses)
    {
        string directory = files.DirectoryOf(default);
        NodeId[] stored = Read(files);
        if (!witnesses.Except(stored).All(peer => StateMark.TryCreate(files.Disk, directory, Prefix + peer)))
            _mustRetry = true;
        foreach (NodeId peer in stored.Except(witnesses))
            new StateMark(Prefix + peer).Clear(files.Disk, directory);
    }
}

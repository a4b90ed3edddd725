using RaftQueue.Harness;

namespace RaftQueue.Gray;

/// <summary>A node with default settings that knows its peers by name, and whose disk slowdisk.c can delay.</summary>
internal sealed class QueueNode(RowResult row, int id, NodeEndpoints[] endpoints, bool withTls)
    : ProcessNode(
        $"{row.Scratch}/bin/raftqueue",
        row.Folder,
        id,
        endpoints,
        "\"AllowAnonymous\": true," + (withTls ? PeerCertificates.Setting(row.Scratch, id) : "")
    )
{
    /// <summary>The number of calls that were delayed since the delays were set.</summary>
    public int DelayedCalls => BitConverter.ToInt32(File.ReadAllBytes(ControlFile), 2 * sizeof(int));

    private string ControlFile => $"{DataDirectory}.slowdisk";

    public void SetDelays(int syncMs = 0, int readMs = 0)
    {
        // The node has mapped the file, so it must not be truncated.
        using var control = new BinaryWriter(File.OpenWrite(ControlFile));
        control.Write(syncMs);
        control.Write(readMs);
        control.Write(0);
    }

    public override void Start()
    {
        SetDelays();
        base.Start();
    }

    protected override IReadOnlyList<string> Command() =>
        [
            "env",
            $"LD_PRELOAD={row.Scratch}/slowdisk.so",
            $"SLOWDISK_CONTROL={ControlFile}",
            .. base.Command(),
            .. Network.Nodes.Select(node => $"--RaftQueue:Members:{node - 1}:Peer={Network.PeerName(node)}"),
        ];
}

using System.Globalization;
using System.Net;

namespace RaftQueue.PeerOnDotNext.Node;

/// <summary>The startup settings of a DotNext node.</summary>
/// <param name="Directory">The data directory.</param>
/// <param name="Id">The node id, starting at 1.</param>
/// <param name="Nodes">The number of nodes.</param>
/// <param name="HttpPort">The HTTP port of the first node. The other nodes use the following ports.</param>
/// <param name="PeerPort">The peer port of the first node. The other nodes use the following ports.</param>
/// <param name="ElectionMs">The minimum election timeout. The maximum is twice as long.</param>
/// <param name="HeartbeatThreshold">The heartbeat interval as a fraction of the minimum election timeout.</param>
/// <param name="SnapshotEvery">The number of entries between snapshots, or 0 for none.</param>
/// <param name="SnapshotPaddingMiB">The size of the padding in each snapshot.</param>
/// <param name="RequestTimeoutMs">The timeout of a request to another node.</param>
/// <param name="Unmodified">Whether to omit the fix in <see cref="FlushedLog"/>.</param>
internal sealed record PeerSettings(
    string Directory,
    int Id,
    int Nodes,
    int HttpPort,
    int PeerPort,
    int ElectionMs,
    double HeartbeatThreshold,
    int SnapshotEvery,
    int SnapshotPaddingMiB,
    int RequestTimeoutMs,
    bool Unmodified
)
{
    public IPEndPoint EndPointOf(int id) => new(IPAddress.Loopback, PeerPort + id - 1);

    public int IdOf(IPEndPoint endPoint) => endPoint.Port - PeerPort + 1;

    public Uri HttpOf(int id) => new(string.Create(CultureInfo.InvariantCulture, $"http://127.0.0.1:{HttpPort + id - 1}"));

    public IEnumerable<string> ToArguments()
    {
        object[] all =
        [
            Directory,
            Id,
            Nodes,
            HttpPort,
            PeerPort,
            ElectionMs,
            HeartbeatThreshold,
            SnapshotEvery,
            SnapshotPaddingMiB,
            RequestTimeoutMs,
            Unmodified,
        ];
        return all.Select(value => Convert.ToString(value, CultureInfo.InvariantCulture)!);
    }

    public static PeerSettings Parse(IReadOnlyList<string> arguments)
    {
        int Number(int at) => int.Parse(arguments[at], CultureInfo.InvariantCulture);
        double heartbeats = double.Parse(arguments[6], CultureInfo.InvariantCulture);
        return new PeerSettings(
            arguments[0],
            Number(1),
            Number(2),
            Number(3),
            Number(4),
            Number(5),
            heartbeats,
            Number(7),
            Number(8),
            Number(9),
            bool.Parse(arguments[10])
        );
    }
}

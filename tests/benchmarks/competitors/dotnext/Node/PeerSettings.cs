using System.Globalization;
using System.Net;

namespace RaftQueue.PeerOnDotNext.Node;

/// <summary>How one node on DotNext is started.</summary>
/// <param name="Directory">Of its data.</param>
/// <param name="Id">Its number, from 1.</param>
/// <param name="Nodes">How many there are.</param>
/// <param name="HttpPort">Of the first node; the others follow.</param>
/// <param name="PeerPort">The same for what nodes tell each other.</param>
/// <param name="ElectionMs">The shortest election timeout; the longest is twice that.</param>
/// <param name="HeartbeatThreshold">The time between two heartbeats, as part of the shortest election timeout.</param>
/// <param name="SnapshotEvery">So many entries; 0 for never.</param>
/// <param name="AsItComes">Without the cure of <see cref="FlushedLog"/>.</param>
internal sealed record PeerSettings(
    string Directory, int Id, int Nodes, int HttpPort, int PeerPort, int ElectionMs, double HeartbeatThreshold, int SnapshotEvery, bool AsItComes)
{
    public IPEndPoint PlaceOf(int id) => new(IPAddress.Loopback, PeerPort + id - 1);

    public int IdOf(IPEndPoint place) => place.Port - PeerPort + 1;

    public Uri HttpOf(int id) => new(string.Create(CultureInfo.InvariantCulture, $"http://127.0.0.1:{HttpPort + id - 1}"));

    public IEnumerable<string> ToArguments()
    {
        object[] all = [Directory, Id, Nodes, HttpPort, PeerPort, ElectionMs, HeartbeatThreshold, SnapshotEvery, AsItComes];
        return all.Select(value => Convert.ToString(value, CultureInfo.InvariantCulture)!);
    }

    public static PeerSettings Parse(IReadOnlyList<string> arguments)
    {
        int Number(int at) => int.Parse(arguments[at], CultureInfo.InvariantCulture);
        double heartbeats = double.Parse(arguments[6], CultureInfo.InvariantCulture);
        return new PeerSettings(
            arguments[0], Number(1), Number(2), Number(3), Number(4), Number(5), heartbeats, Number(7), bool.Parse(arguments[8]));
    }
}

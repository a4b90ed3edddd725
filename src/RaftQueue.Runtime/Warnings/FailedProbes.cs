using System.Net;
using RaftQueue.Primitives;
using RaftQueue.Transport;

namespace RaftQueue.Runtime;

/// <summary>Tracks the peers that this node has been unable to dial for some time. Runs on the replica loop.</summary>
internal sealed class FailedProbes
{
    private const long AddressGraceMs = 3_000;

    /// <summary>A restarted pod has a new IP address, and DNS caches commonly serve the old one for 30 seconds.</summary>
    private const long HostNameGraceMs = 60_000;

    private readonly Dictionary<NodeId, (long SinceMs, string? Description)> _failing = [];

    /// <summary>Returns the address and the reason if the probes of a peer keep failing, or null.</summary>
    public string? FailureOf(NodeId peer) => _failing.GetValueOrDefault(peer).Description;

    public void Record(NodeId peer, string address, string? failure, long nowMs)
    {
        if (failure is null)
        {
            Remove(peer);
            return;
        }

        _failing.TryAdd(peer, (nowMs, null));
        long sinceMs = _failing[peer].SinceMs;
        bool isAddress = HostAndPort.TryParse(address, out HostAndPort parsed) && IPAddress.TryParse(parsed.Host, out _);
        if (nowMs - sinceMs >= (isAddress ? AddressGraceMs : HostNameGraceMs))
            _failing[peer] = (sinceMs, $"{address}: {failure}");
    }

    public void Remove(NodeId peer) => _failing.Remove(peer);
}

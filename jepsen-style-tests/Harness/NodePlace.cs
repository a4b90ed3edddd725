namespace RaftQueue.Harness;

/// <summary>Where a node listens.</summary>
/// <param name="Host">Its address, for clients and peers.</param>
/// <param name="HttpPort">For clients.</param>
/// <param name="PeerPort">For the other nodes.</param>
/// <param name="NetworkNamespace">In which its process runs, as a file that <c>nsenter --net</c> takes; null for this program's own.</param>
internal sealed record NodePlace(string Host, int HttpPort, int PeerPort, string? NetworkNamespace = null)
{
    public string Http => $"http://{Host}:{HttpPort}";

    public string Peer => $"{Host}:{PeerPort}";
}

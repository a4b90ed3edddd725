namespace RaftQueue.Harness;

/// <summary>The addresses on which a node listens.</summary>
/// <param name="Host">The host address for both clients and peers.</param>
/// <param name="HttpPort">The port for clients.</param>
/// <param name="PeerPort">The port for other nodes.</param>
/// <param name="NetworkNamespace">
/// The network namespace of the node's process, as a file for <c>nsenter --net</c>; null for the current namespace.
/// </param>
internal sealed record NodeEndpoints(string Host, int HttpPort, int PeerPort, string? NetworkNamespace = null)
{
    public string Scheme { get; init; } = "http";

    public string Http => $"{Scheme}://{Host}:{HttpPort}";

    public string Peer => $"{Host}:{PeerPort}";
}

namespace RaftQueue.Init;

/// <summary>A node and the addresses at which clients and other nodes reach it.</summary>
internal sealed record Member(int Id, HostName Host, int Port, int PeerPort)
{
    public string Http => $"https://{Host.InUrl}:{Port}";

    public string Peer => $"{Host.InUrl}:{PeerPort}";
}

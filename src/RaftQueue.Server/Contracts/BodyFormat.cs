namespace RaftQueue.Server.Contracts;

/// <summary>The formats of request and response bodies.</summary>
public enum BodyFormat
{
    Json,
    MessagePack,
}

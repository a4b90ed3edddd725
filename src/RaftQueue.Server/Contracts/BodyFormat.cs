namespace RaftQueue.Server.Contracts;

public enum BodyFormat
{
    Json,
    MessagePack,
}

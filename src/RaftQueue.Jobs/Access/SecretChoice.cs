namespace RaftQueue.Jobs;

/// <summary>Selects the secrets of a token to delete. The values are stored in logs.</summary>
public enum SecretChoice : byte
{
    All = 0,
    Older = 1,
    Newer = 2,
}

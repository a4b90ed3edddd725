namespace RaftQueue.Jobs;

/// <summary>How long a job holds its unique key.</summary>
public enum UniqueUntil : byte
{
    Leased = 0,
    Finished = 1,
    Window = 2,
}

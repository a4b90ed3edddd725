namespace RaftQueue.Jobs;

/// <summary>What an enqueue does if another job holds its unique key.</summary>
public enum ConflictChoice : byte
{
    Return = 0,
    Reject = 1,
    Replace = 2,
}

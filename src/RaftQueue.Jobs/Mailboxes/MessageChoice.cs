namespace RaftQueue.Jobs;

/// <summary>What happens to the messages of a job that starts over.</summary>
public enum MessageChoice : byte
{
    /// <summary>The request is rejected if the job has messages.</summary>
    None = 0,

    /// <summary>The handler receives them again, from the first.</summary>
    Keep = 1,
    Delete = 2,
}

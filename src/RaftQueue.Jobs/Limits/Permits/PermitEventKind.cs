namespace RaftQueue.Jobs;

public enum PermitEventKind
{
    /// <summary>A permit is free for a queue that was waiting for it.</summary>
    Offered,

    /// <summary>A queue started a job, or a shard borrowed permits.</summary>
    Taken,

    /// <summary>A queue released a permit for which jobs are waiting.</summary>
    Released,

    /// <summary>The limit's home shard responded to a request for permits.</summary>
    Responded,

    /// <summary>Borrowed permits went back to the home shard unused.</summary>
    Returned,
}

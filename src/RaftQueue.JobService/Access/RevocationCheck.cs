namespace RaftQueue.JobService;

/// <summary>How a node makes sure that a request's token has not been revoked through another node.</summary>
public enum RevocationCheck
{
    /// <summary>The node catches up with the first shard's leader before it serves the request.</summary>
    Leader,

    /// <summary>The request's command names the token, and the state machine rejects it. This adds no round trip.</summary>
    Command,

    /// <summary>Like <see cref="Leader"/>, but a node without a leader relies on its own state instead of failing.</summary>
    LeaderIfAvailable,

    /// <summary>The node relies on its own state.</summary>
    Local,

    /// <summary>A front end applies another policy once it knows the action, and waits longer for a leader.</summary>
    Deferred,
}

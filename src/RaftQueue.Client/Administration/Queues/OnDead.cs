namespace RaftQueue.Client.Administration;

/// <summary>What an ordered group does when one of its jobs dies. Requires cluster version 5.</summary>
public enum OnDead
{
    /// <summary>A value from a newer server. A request that contains it is rejected with <c>invalid_request</c>.</summary>
    Unknown = -1,

    /// <summary>The group's next job starts.</summary>
    Continue,

    /// <summary>The group waits until the dead job is retried, cancelled, deleted or moved.</summary>
    Hold,
}

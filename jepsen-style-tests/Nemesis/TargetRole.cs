namespace RaftQueue.Nemesis;

internal enum TargetRole
{
    Leader,

    /// <summary>The node after the leader.</summary>
    Follower,

    /// <summary>All nodes except the leader.</summary>
    Followers,

    /// <summary>All nodes.</summary>
    Nodes,

    /// <summary>The node with a given id.</summary>
    Node,

    /// <summary>The worker process with a given number.</summary>
    Worker,
}

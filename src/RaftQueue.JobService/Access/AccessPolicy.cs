using RaftQueue.Jobs;

namespace RaftQueue.JobService;

/// <summary>Who may make one kind of request. Every HTTP route, SQS action and Faktory command declares its policy.</summary>
/// <param name="Roles">The roles of which the caller needs at least one, or <see cref="Roles.None"/> for a public route.</param>
/// <param name="Check">How a revocation that this node has not applied yet is detected.</param>
/// <param name="IsAudited">Whether the request is recorded in the audit log even if it is allowed.</param>
public sealed record AccessPolicy(Roles Roles, RevocationCheck Check = RevocationCheck.Leader, bool IsAudited = false)
{
    /// <summary>The role that an audit entry names: the first that suffices, or none if any token does.</summary>
    public Roles AuditedRole => Roles == Roles.Any ? Roles.None : (Roles)((int)Roles & -(int)Roles);

    public static AccessPolicy Public { get; } = new(Roles.None, RevocationCheck.Local);

    /// <summary>A request that any valid token may make, and that reveals nothing about the state.</summary>
    public static AccessPolicy AnyToken { get; } = new(Roles.Any, RevocationCheck.Local);

    public static AccessPolicy Read { get; } = new(Roles.Read);

    /// <summary>A read of recent activity, which a node serves even without a leader.</summary>
    public static AccessPolicy ReadActivity { get; } = new(Roles.Read, RevocationCheck.LeaderIfAvailable);

    /// <summary>A read of the node's own status, which never waits for a leader.</summary>
    public static AccessPolicy ReadLocal { get; } = new(Roles.Read, RevocationCheck.Local);

    public static AccessPolicy Enqueue { get; } = new(Roles.Enqueue, RevocationCheck.Command);

    public static AccessPolicy Work { get; } = new(Roles.Work, RevocationCheck.Command);

    public static AccessPolicy Operate { get; } = new(Roles.Operate, IsAudited: true);

    public static AccessPolicy Complete { get; } = new(Roles.Operate | Roles.Complete, RevocationCheck.Command);

    public static AccessPolicy Admin { get; } = new(Roles.Admin, IsAudited: true);

    public static AccessPolicy Backup { get; } = new(Roles.Backup, IsAudited: true);

    /// <summary>A read of the node's metrics, which never waits for a leader.</summary>
    public static AccessPolicy Metrics { get; } = new(Roles.Read | Roles.Metrics, RevocationCheck.Local);
}

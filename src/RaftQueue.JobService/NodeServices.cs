using RaftQueue.Runtime;

namespace RaftQueue.JobService;

/// <summary>
/// The services of one node. They are the only way for a protocol to read or change the state. A method that
/// takes a <see cref="Caller"/> throws <see cref="AccessDeniedException"/> for a queue that the caller may not use. Thread-safe.
/// </summary>
public sealed class NodeServices(Node node, Func<string, string> redact, AccessService access) : IDisposable
{
    /// <param name="redact">Removes the node's configured tokens from the text of an audit entry.</param>
    public NodeServices(Node node, Func<string, string> redact)
        : this(node, redact, new AccessService(node)) { }

    public int ShardCount => node.Shards.Count;

    /// <inheritdoc cref="Node.IsStray"/>
    public bool IsStray => node.IsStray;

    public JobsService Jobs { get; } = new(node, access);

    public JobLogService Logs { get; } = new(node);

    public MessageService Messages => new(node, Lists);

    public LeaseService Leases { get; } = new(node, access);

    public LeaseSearch LeaseSearch { get; } = new(node);

    public QueueService Queues { get; } = new(node);

    public DependencyService Dependencies { get; } = new(node);

    public FlowService Flows { get; } = new(node);

    public JobLists Lists { get; } = new(node);

    public JobCounter Counter => new(node, Lists);

    public OperationService Operations { get; } = new(node);

    public ScheduleService Schedules { get; } = new(node);

    public LimitService Limits { get; } = new(node);

    public QuotaService Quotas { get; } = new(node);

    public ActivityService Activity { get; } = new(node);

    public StatisticsService Statistics { get; } = new(node);

    public AccessService Access { get; } = access;

    public TokenService Tokens => new(node, Access);

    public AuditService Audit { get; } = new(node, redact);

    public void Dispose()
    {
        Lists.Dispose();
        Statistics.Dispose();
        Audit.Dispose();
    }
}

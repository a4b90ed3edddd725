namespace RaftQueue.JobService;

/// <summary>A protocol's description of a request. See <see cref="Jobs.AuditEntry"/> for the members.</summary>
public sealed record AuditedRequest(string Protocol, string Address, string Action, string Detail = "")
{
    /// <summary>
    /// The action without anything that the client can vary, such as <c>POST /v1/queues/{queue}/purge</c>. It must come from a
    /// fixed set, because each operation has its own share of the audit log.
    /// </summary>
    public string Operation { get; init; } = Action;

    /// <summary>Whether the caller lacked a permission for the request or for a part of it.</summary>
    public bool IsDenied { get; init; }
}

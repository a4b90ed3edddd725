namespace RaftQueue.JobService;

/// <summary>A protocol's description of a request. See <see cref="Jobs.AuditEntry"/> for the members.</summary>
public sealed record AuditedRequest(string Protocol, string Address, string Action, string Detail = "");

namespace RaftQueue.Server.Http;

/// <summary>How a request is admitted.</summary>
/// <param name="Lane">Its claim on connections and memory.</param>
/// <param name="Route">
/// The name of its <see cref="Hosting.AdmissionQueue"/>, or null if it never waits for a turn. Requests that lease or finish jobs
/// are exempt, because they reduce the backlog.
/// </param>
internal readonly record struct RequestClass(WorkLane Lane, string? Route);

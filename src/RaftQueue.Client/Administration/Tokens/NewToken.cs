using System.Text.Json.Serialization;

namespace RaftQueue.Client.Administration;

/// <summary>The name and permissions of a token to create.</summary>
/// <param name="Name">The name that identifies the token in listings and in the audit log.</param>
/// <param name="Roles">What the token may do.</param>
/// <param name="Queues">
/// The queues that the roles apply to: 1 to 32 names, or prefixes that end in <c>*</c>. Use <c>["*"]</c> for all queues, which
/// is the only choice for <see cref="TokenRole.Admin"/> and <see cref="TokenRole.Backup"/>.
/// </param>
public sealed record NewToken(string Name, IReadOnlyList<TokenRole> Roles, IReadOnlyList<string> Queues)
{
    /// <summary>
    /// Whether the token may see the content of all jobs and schedules that it can read. A worker always receives the content
    /// of the jobs that it leases, and a producer can always read its own jobs. <see cref="TokenRole.Admin"/> sees everything.
    /// </summary>
    // False is omitted, because the server rejects it for an admin token.
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool Payloads { get; init; }

    /// <summary>The time at which the secret stops working, or null if it does not expire.</summary>
    public DateTimeOffset? ExpiresAt { get; init; }
}

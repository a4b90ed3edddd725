using System.Buffers.Binary;
using System.Security.Cryptography;
using System.Text;
using RaftQueue.Jobs;
using RaftQueue.Jobs.Views;
using RaftQueue.MessagePack;

namespace RaftQueue.JobService;

/// <summary>
/// The client on whose behalf a service acts. A protocol checks the caller's roles (see <see cref="AccessPolicy"/>), and the
/// services check its queues. Idempotency keys of callers with different names never collide.
/// </summary>
public sealed class Caller
{
    /// <summary>The name under which the <c>AdminToken</c> setting appears. No other token may have it.</summary>
    public const string AdminTokenName = "AdminToken";

    private readonly ulong _owner;

    private Caller(string name) => (Name, Queues) = (name, QueuePatterns.All.ToArray());

    internal Caller(AccessToken token)
    {
        (Token, Name, Roles, Queues) = (token, token.Name, token.Roles, token.Queues.ToArray());
        ReadsPayloads = token.ReadsPayloads || IsAdmin;
        // A token that can read every job in its queues does not need to mark its own. 62 bits fit in a job's record.
        if (Has(Roles.Enqueue) && !(Has(Roles.Read) && ReadsPayloads))
            _owner = (BinaryPrimitives.ReadUInt64LittleEndian(SHA256.HashData(Encoding.ASCII.GetBytes(Name))) >> 2) | 1;
        using var encoded = new PooledBuffer(256);
        new CommandCaller
        {
            TokenId = token.Id,
            Queues = Queues,
            Owner = _owner,
            KeepsHeaders = Has(Roles.Operate) && !ReadsPayloads,
        }.Write(new MessagePackWriter(encoded));
        Encoded = encoded.WrittenSpan.ToArray();
    }

    /// <summary>Any client of a cluster that requires no token. It may do everything.</summary>
    public static Caller Anonymous { get; } = new("");

    /// <summary>A client that presented the <c>AdminToken</c> setting. It may do everything.</summary>
    public static Caller Administrator { get; } = new(AdminTokenName);

    /// <summary>The name of the caller's token, or empty for an anonymous client.</summary>
    public string Name { get; }

    /// <summary>The caller's token, or null for <see cref="Anonymous"/> and <see cref="Administrator"/>.</summary>
    public AccessToken? Token { get; }

    /// <inheritdoc cref="AccessToken.ShareName"/>
    public string? ShareName => Token?.ShareName;

    public Roles Roles { get; } = Roles.Admin;

    /// <summary>Whether the caller may see the payloads and results of jobs that it has not enqueued or leased.</summary>
    public bool ReadsPayloads { get; } = true;

    /// <summary>Whether the caller may use only some queues.</summary>
    public bool IsRestricted => !QueuePatterns.IsAll(Queues);

    /// <summary>The encoded <see cref="QueuePatterns"/>.</summary>
    internal byte[] Queues { get; }

    /// <summary>The <see cref="CommandCaller"/> for this caller's commands, or empty if it has no <see cref="Token"/>.</summary>
    internal byte[] Encoded { get; } = [];

    /// <summary>When this node last saw the token, in Unix ms, or 0.</summary>
    internal long LastUsedAtMs { get; set; }

    /// <summary>When this node last reported the token's use to the cluster, in Unix ms, or 0.</summary>
    internal long ReportedAtMs { get; set; }

    private bool IsAdmin => Roles.HasFlag(Roles.Admin);

    /// <summary>Returns whether the caller has at least one of the roles.</summary>
    public bool Has(Roles roles) => (Roles & (roles | Roles.Admin)) != Roles.None;

    public bool MayUse(ReadOnlySpan<byte> queue) => QueuePatterns.Match(Queues, queue);

    /// <summary>Returns whether the caller may see the payload and result of a job that it has requested by id.</summary>
    public bool ReadsPayloadOf(scoped in JobView job) => ReadsPayloads || HasEnqueued(job);

    /// <summary>Requires at least one of the roles. <paramref name="action"/> describes the request in the message.</summary>
    /// <exception cref="AccessDeniedException">The caller has none of the roles.</exception>
    public void Require(Roles roles, string action = "This request")
    {
        if (!Has(roles))
            throw AccessDeniedException.Forbidden(
                $"{action} requires the role {string.Join(" or ", RoleNames.Of(roles))}, which the token '{Name}' does not have."
            );
    }

    /// <summary>Requires that the caller may use a queue, or all queues if the name is empty.</summary>
    /// <exception cref="AccessDeniedException">The queue does not match the caller's patterns.</exception>
    public void RequireQueue(ReadOnlySpan<byte> queue)
    {
        if (!MayUse(queue))
            throw Outside(queue.IsEmpty ? "A request for all queues" : $"The name '{Encoding.UTF8.GetString(queue)}'");
    }

    /// <summary>Requires that the name of a limit or a schedule matches the caller's patterns, as a queue's name must.</summary>
    internal void RequireName(string kind, ReadOnlySpan<byte> name)
    {
        if (!MayUse(name))
            throw Outside($"The {kind} name '{Encoding.UTF8.GetString(name)}'");
    }

    /// <summary>Requires that the caller may read payloads, because the results of a search reveal their content.</summary>
    internal void RequirePayloadSearch()
    {
        if (!ReadsPayloads)
            throw AccessDeniedException.Forbidden(
                $"The token '{Name}' may not read payloads, so it cannot search them or the unique keys derived from them."
            );
    }

    internal bool HasEnqueued(scoped in JobView job) => _owner != 0 && job.Owner == _owner;

    /// <summary>Creates the exception for something outside the caller's queues. The message starts with the subject.</summary>
    internal AccessDeniedException Outside(string subject) =>
        AccessDeniedException.Forbidden(
            $"{subject} is outside the queues of the token '{Name}' ({Encoding.ASCII.GetString(Queues)})."
        );
}

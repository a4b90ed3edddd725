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
        Encoded = Encode();
    }

    private Caller(Caller holder, string user, Roles roles, byte[] queues, bool readsPayloads)
    {
        (Token, Name, User, Roles, Queues, ReadsPayloads) = (holder.Token, holder.Name, user, roles, queues, readsPayloads);
        Encoded = Encode();
    }

    private byte[] Encode()
    {
        using var encoded = new PooledBuffer(256);
        new CommandCaller
        {
            TokenId = Token?.Id ?? 0,
            Queues = Queues,
            Owner = _owner,
            KeepsHeaders = Has(Roles.Operate) && (!ReadsPayloads || (User is not null && !Has(Roles.Enqueue))),
        }.Write(new MessagePackWriter(encoded));
        return encoded.WrittenSpan.ToArray();
    }

    /// <summary>Any client of a cluster that requires no token. It may do everything.</summary>
    public static Caller Anonymous { get; } = new("");

    /// <summary>A client that presented the <c>AdminToken</c> setting. It may do everything.</summary>
    public static Caller Administrator { get; } = new(AdminTokenName);

    /// <summary>The name of the caller's token, or empty for an anonymous client.</summary>
    public string Name { get; }

    /// <summary>The caller's token, or null for <see cref="Anonymous"/> and <see cref="Administrator"/>.</summary>
    public AccessToken? Token { get; }

    /// <summary>The user for whom the client says that it acts (see <see cref="ActAs"/>), or null.</summary>
    public string? User { get; }

    /// <inheritdoc cref="AccessToken.ShareName"/>
    public string? ShareName => Token?.ShareName;

    public Roles Roles { get; } = Roles.Admin;

    /// <summary>Whether the caller may see the payloads and results of jobs that it has not enqueued or leased.</summary>
    public bool ReadsPayloads { get; } = true;

    /// <summary>Whether the caller may use only some queues.</summary>
    public bool IsRestricted => !QueuePatterns.IsAll(Queues);

    /// <summary>The encoded <see cref="QueuePatterns"/>.</summary>
    public byte[] Queues { get; }

    /// <summary>The <see cref="CommandCaller"/> for this caller's commands, or empty if it <see cref="IsUnchecked"/>.</summary>
    internal byte[] Encoded { get; } = [];

    /// <summary>When this node last saw the token, in Unix ms, or 0.</summary>
    internal long LastUsedAtMs { get; set; }

    /// <summary>When this node last reported the token's use to the cluster, in Unix ms, or 0.</summary>
    internal long ReportedAtMs { get; set; }

    /// <summary>Whether this is <see cref="Anonymous"/> or <see cref="Administrator"/>, which may do everything.</summary>
    internal bool IsUnchecked => Token is null && User is null;

    /// <summary>Whether this is <see cref="Anonymous"/>, or a user for whom such a client acts.</summary>
    internal bool IsAnonymous => Name.Length == 0;

    private bool IsAdmin => Roles.HasFlag(Roles.Admin);

    private string Description => User is null ? $"the token '{Name}'" : $"the user '{User}'";

    /// <summary>Returns a caller for a user of this client, with those of the given permissions that this caller has.</summary>
    /// <exception cref="AccessDeniedException">The user and this caller have no queue in common.</exception>
    public Caller ActAs(string user, Roles roles, ReadOnlySpan<byte> queues, bool readsPayloads)
    {
        byte[] common = QueuePatterns.Intersect(Queues, queues);
        return QueuePatterns.IsValid(common)
            ? new Caller(this, user, IsAdmin ? roles : roles & Roles, common, readsPayloads && ReadsPayloads)
            : throw Outside($"The set of queues of the user '{user}'");
    }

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
                $"{action} requires the role {string.Join(" or ", RoleNames.Of(roles))}, which {Description} does not have."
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

    /// <summary>
    /// Requires the enqueue role of a user who writes a job's content. A payload can decide which code runs, as with Hangfire.
    /// </summary>
    public void RequireEditing()
    {
        if (User is not null)
            Require(Roles.Enqueue, "Editing the content of jobs");
    }

    internal bool HasEnqueued(scoped in JobView job) => _owner != 0 && job.Owner == _owner;

    /// <summary>Creates the exception for something outside the caller's queues. The message starts with the subject.</summary>
    internal AccessDeniedException Outside(string subject) =>
        AccessDeniedException.Forbidden(
            $"{subject} is outside the queues of {Description} ({Encoding.ASCII.GetString(Queues)})."
        );
}

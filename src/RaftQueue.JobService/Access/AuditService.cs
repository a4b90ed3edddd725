using RaftQueue.Jobs;
using RaftQueue.MessagePack;
using RaftQueue.Primitives;
using RaftQueue.Runtime;

namespace RaftQueue.JobService;

/// <summary>Records and lists privileged and denied requests. Thread-safe.</summary>
public sealed class AuditService : IDisposable
{
    /// <summary>The outcome of a request that succeeded.</summary>
    public const string Success = "ok";

    /// <summary>An acting user is stored after the address, because the client vouches for the name.</summary>
    private const string UserSeparator = " for ";

    /// <summary>Enough of a text to fill an entry even if it consists of secrets, each of which shrinks to an eighth.</summary>
    private const int MaxExaminedLength = 16 * AuditEntry.MaxTextLength;

    /// <summary>
    /// How long a response waits for its entry. An operator must be able to repair a cluster whose first shard is unavailable.
    /// </summary>
    private static readonly TimeSpan MaxWait = TimeSpan.FromSeconds(2);

    private static readonly TimeSpan ThrottleInterval = TimeSpan.FromMinutes(1);

    private readonly Node _node;
    private readonly Func<string, string> _redact;
    private readonly AuditThrottle _throttle = new();
    private readonly Timer _timer;

    public AuditService(Node node, Func<string, string> redact)
    {
        (_node, _redact) = (node, redact);
        _timer = new Timer(state => _ = FlushAsync(), null, ThrottleInterval, ThrottleInterval);
    }

    private static ShardId Home => default;

    /// <summary>
    /// Records a request that was denied or whose policy is audited, unless the cluster requires no token. Call this before
    /// responding, so that the client finds the entry.
    /// </summary>
    /// <param name="outcome"><see cref="Success"/>, or the error code of the response.</param>
    public Task RecordAsync(Caller caller, AccessPolicy policy, AuditedRequest request, string outcome)
    {
        if (!(policy.IsAudited || request.IsDenied) || caller == Caller.Anonymous)
            return Task.CompletedTask;
        string result =
            request.IsDenied ? "denied"
            : outcome == Success ? Success
            : "failed";
        if (caller.User is { } user)
            request = request with { Address = $"{request.Address}{UserSeparator}{Uri.EscapeDataString(user)}" };
        // An entry without a name is treated as a failed authentication.
        string token = caller.Name.Length > 0 ? caller.Name : "(none)";
        return RecordAsync(token, policy, request, outcome, $"{request.Protocol} {request.Operation} {result}");
    }

    /// <summary>Records a request without a valid token. Anyone can send these, so each protocol has one budget.</summary>
    public Task RecordUnidentifiedAsync(AccessPolicy policy, AuditedRequest request) =>
        RecordAsync("", policy, request with { Operation = "various requests" }, "unauthorized", request.Protocol);

    /// <summary>Returns the client's address and the user for whom it acted, each of which may be unknown.</summary>
    public static (string? Address, string? User) OriginOf(AuditEntry entry)
    {
        string[] parts = entry.Address.Split(UserSeparator, 2);
        return (parts[0].Length > 0 ? parts[0] : null, parts.Length > 1 ? Uri.UnescapeDataString(parts[1]) : null);
    }

    /// <summary>Removes the configured tokens, and everything that has the form of a secret, from a client's text.</summary>
    public string Redact(string text) => _redact(TokenSecret.Redact(text));

    /// <summary>Writes the counts of the requests that were not recorded individually, and starts a new interval.</summary>
    public Task FlushAsync() => Task.WhenAll(_throttle.EndInterval().Select(WriteAsync));

    public void Dispose() => _timer.Dispose();

    /// <summary>Reads the entries before an id, newest first. The list is empty if the read failed.</summary>
    public async Task<(ReadOutcome Read, IReadOnlyList<AuditEntry> Entries)> ListAsync(
        Caller caller,
        ulong beforeId,
        int limit,
        ReadConsistency consistency
    )
    {
        caller.RequireQueue([]);
        ReadOutcome read = await _node
            .ReadAsync(Home, consistency, (beforeId, limit), static (store, page, into) =>
            {
                store.WriteAuditEntries(page.beforeId, page.limit, into);
                return true;
            })
            .ConfigureAwait(false);
        var entries = new List<AuditEntry>();
        for (var reader = new MessagePackReader(read.Result.Span); !reader.IsAtEnd; )
        {
            AuditEntry? entry = AuditEntry.Read(ref reader);
            Invariant.That(entry is not null, "a listed audit entry can be read");
            entries.Add(entry);
        }

        return (read, entries);
    }

    /// <summary>
    /// Shortens a client's text, and replaces the characters with which it could forge a line of the log. A secret that was sent
    /// by mistake, such as in place of a token's name, is removed, also if it crosses the length limit.
    /// </summary>
    private string Printable(string text) =>
        new([
            .. Redact(text)
                .Take(AuditEntry.MaxTextLength)
                .Select(static letter =>
                    letter is > ' ' and <= '~' ? letter
                    : char.IsWhiteSpace(letter) ? ' '
                    : '?'
                ),
        ]);

    private static string Shorten(string text) => text[..Math.Min(text.Length, MaxExaminedLength)];

    private Task RecordAsync(string token, AccessPolicy policy, AuditedRequest request, string outcome, string kind)
    {
        var entry = new AuditEntry(
            token,
            policy.AuditedRole,
            request.Address,
            request.Protocol,
            Shorten(request.Action),
            Shorten(request.Detail),
            Shorten(outcome)
        )
        {
            Kind = kind,
        };
        return _throttle.TryAdmit(entry, request.Operation) ? WriteAsync(entry) : Task.CompletedTask;
    }

    /// <summary>
    /// Writes an entry to the node's log and to the replicated audit log. The server logs
    /// failed authentication separately, without any text that the client sent.
    /// </summary>
    private async Task WriteAsync(AuditEntry entry)
    {
        // Finding a configured token takes a hash for each position, so only the entries that pass the throttle are searched.
        entry = entry with
        {
            Address = Printable(entry.Address),
            Action = Printable(entry.Action),
            Detail = Printable(entry.Detail),
            Outcome = Printable(entry.Outcome),
        };
        string line =
            entry.Token.Length == 0
                ? $"audit: a request without a valid token over {entry.Protocol}"
                : $"audit: {entry.Token} from {entry.Address} over {entry.Protocol}: {entry.Action} {entry.Detail}".TrimEnd();
        if (entry.Token.Length > 0)
            _node.Log.Info($"{line} -> {entry.Outcome}{(entry.Count > 1 ? $" ({entry.Count} times)" : "")}");
        await AppendAsync(entry, line).WaitAsync(MaxWait).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    private async Task AppendAsync(AuditEntry entry, string line)
    {
        using var body = new PooledBuffer();
        AuditCommand.Write(new MessagePackWriter(body), entry);
        CommandOutcome outcome = await _node.SubmitAsync(Home, CommandType.Audit, body).ConfigureAwait(false);
        if (outcome is not { Kind: OutcomeKind.Applied, Code: ResultCode.Ok })
            _node.Log.Warning($"{line}: this entry may be missing from the cluster's audit log");
    }
}

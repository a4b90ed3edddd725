using RaftQueue.Jobs;
using RaftQueue.Jobs.Commands;
using RaftQueue.MessagePack;
using RaftQueue.Primitives;
using RaftQueue.Runtime;

namespace RaftQueue.JobService;

/// <summary>Records and lists the uses of the <c>operate</c> and <c>admin</c> roles. Thread-safe.</summary>
public sealed class AuditService(Node node)
{
    /// <summary>Enough of a text to fill an entry even if it consists of secrets, each of which shrinks to an eighth.</summary>
    private const int MaxExaminedLength = 16 * AuditEntry.MaxTextLength;

    /// <summary>
    /// How long a response waits for its entry. An operator must be able to repair a cluster whose first shard is unavailable.
    /// </summary>
    private static readonly TimeSpan MaxWait = TimeSpan.FromSeconds(2);

    private static ShardId Home => default;

    /// <summary>
    /// Writes an entry to the node's log and, if the cluster version allows it, to the replicated audit log. Call this before
    /// responding, so that the client finds the entry. Does nothing if the policy is not audited or the caller is anonymous.
    /// </summary>
    /// <param name="outcome"><c>ok</c>, or the error code of the response.</param>
    public async Task RecordAsync(Caller caller, AccessPolicy policy, AuditedRequest request, string outcome)
    {
        if (!policy.IsAudited || caller == Caller.Anonymous)
            return;
        var entry = new AuditEntry(
            caller.Name,
            policy.Roles,
            Printable(request.Address),
            request.Protocol,
            Printable(request.Action),
            Printable(request.Detail),
            Printable(outcome)
        );
        string line = $"audit: {entry.Token} from {entry.Address} over {entry.Protocol}: {entry.Action} {entry.Detail}".TrimEnd();
        node.Log.Info($"{line} -> {entry.Outcome}");
        if (node.ClusterVersionOf(Home) >= ClusterVersions.AccessTokens)
            await AppendAsync(entry, line).WaitAsync(MaxWait).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    /// <summary>Reads the entries before an id, newest first. The list is empty if the read failed.</summary>
    public async Task<(ReadOutcome Read, IReadOnlyList<AuditEntry> Entries)> ListAsync(
        Caller caller,
        ulong beforeId,
        int limit,
        ReadConsistency consistency
    )
    {
        caller.RequireQueue([]);
        ReadOutcome read = await node.ReadAsync(Home, consistency, (beforeId, limit), static (store, page, into) =>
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
    private static string Printable(string text) =>
        new([
            .. TokenSecret
                .Redact(text[..Math.Min(text.Length, MaxExaminedLength)])
                .Take(AuditEntry.MaxTextLength)
                .Select(static letter =>
                    letter is > ' ' and <= '~' ? letter
                    : char.IsWhiteSpace(letter) ? ' '
                    : '?'
                ),
        ]);

    private async Task AppendAsync(AuditEntry entry, string line)
    {
        using var body = new PooledBuffer();
        AuditCommand.Write(new MessagePackWriter(body), entry);
        CommandOutcome outcome = await node.SubmitAsync(Home, CommandType.Audit, body).ConfigureAwait(false);
        if (outcome is not { Kind: OutcomeKind.Applied, Code: ResultCode.Ok })
            node.Log.Warning($"{line}: this entry may be missing from the cluster's audit log");
    }
}

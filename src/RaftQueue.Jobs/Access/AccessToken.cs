using RaftQueue.MessagePack;

namespace RaftQueue.Jobs;

/// <summary>
/// One secret of a named access token, with its permissions:
/// <c>[ id, name, roles, queues, payloads, createdAt, expiresAt|nil, bearerHash, sessionHash, faktoryHash ]</c>. It never
/// changes, so permissions that were checked once remain correct until the secret is revoked. Times are Unix milliseconds.
/// </summary>
public sealed record AccessToken
{
    public const int HashBytes = 32;

    private const int RequiredFields = 10;

    /// <summary>A number that the first shard assigns in increasing order and never reuses. It is 0 in a command.</summary>
    public ulong Id { get; init; }

    /// <summary>The name, which follows the rules for queue names.</summary>
    public required string Name { get; init; }

    public required Roles Roles { get; init; }

    /// <summary>The encoded <see cref="QueuePatterns"/>.</summary>
    public required ReadOnlyMemory<byte> Queues { get; init; }

    /// <summary>Whether responses to reads include payloads and results.</summary>
    public bool ReadsPayloads { get; init; }

    public long CreatedAtMs { get; init; }

    public long? ExpiresAtMs { get; init; }

    /// <summary>The SHA-256 hash of the secret.</summary>
    public required ReadOnlyMemory<byte> BearerHash { get; init; }

    /// <summary>The SHA-256 hash of the value that a session cookie contains in place of the secret.</summary>
    public required ReadOnlyMemory<byte> SessionHash { get; init; }

    /// <summary>The SHA-256 hash of the value that a Faktory client sends in place of the secret.</summary>
    public required ReadOnlyMemory<byte> FaktoryHash { get; init; }

    /// <summary>The name under which <see cref="TokenShares"/> count this secret, or null for an administrator.</summary>
    public string? ShareName => Roles.HasFlag(Roles.Admin) ? null : Name;

    public void Write(in MessagePackWriter writer)
    {
        writer.WriteRecordHeader(RequiredFields);
        writer.WriteUInt64(Id);
        writer.WriteString(Name);
        writer.WriteInt64((int)Roles);
        writer.WriteString(Queues.Span);
        writer.WriteBool(ReadsPayloads);
        writer.WriteInt64(CreatedAtMs);
        writer.WriteInt64OrNil(ExpiresAtMs);
        writer.WriteBinary(BearerHash.Span);
        writer.WriteBinary(SessionHash.Span);
        writer.WriteBinary(FaktoryHash.Span);
    }

    /// <summary>Returns null if the encoding is invalid or a value is out of range.</summary>
    public static AccessToken? Read(scoped ref MessagePackReader reader) =>
        reader.TryReadRecordHeader(RequiredFields, out int rest)
        && reader.TryReadUInt64(out ulong id)
        && reader.TryReadQueueName(out ReadOnlySpan<byte> name)
        && reader.TryReadInt32(out int roles)
        && roles is > 0 and <= (int)Roles.Any
        && reader.TryReadString(out ReadOnlySpan<byte> queues)
        && QueuePatterns.IsValid(queues)
        && reader.TryReadBool(out bool readsPayloads)
        && reader.TryReadInt64(out long createdAtMs)
        && reader.TryReadTimeOrNil(out long? expiresAtMs)
        && ReadHash(ref reader) is { } bearerHash
        && ReadHash(ref reader) is { } sessionHash
        && ReadHash(ref reader) is { } faktoryHash
        && reader.TryEndRecord(rest)
            ? new AccessToken
            {
                Id = id,
                Name = System.Text.Encoding.ASCII.GetString(name),
                Roles = (Roles)roles,
                Queues = queues.ToArray(),
                ReadsPayloads = readsPayloads,
                CreatedAtMs = createdAtMs,
                ExpiresAtMs = expiresAtMs,
                BearerHash = bearerHash,
                SessionHash = sessionHash,
                FaktoryHash = faktoryHash,
            }
            : null;

    private static byte[]? ReadHash(scoped ref MessagePackReader reader) =>
        reader.TryReadBinary(out ReadOnlySpan<byte> hash) && hash.Length == HashBytes ? hash.ToArray() : null;
}

using System.Buffers.Text;
using System.Text;
using RaftQueue.Jobs;
using RaftQueue.JobService;

namespace RaftQueue.Server.Contracts;

/// <summary>
/// Connects the forms in which an outbox relay sends a row's key, so that a row is enqueued once even if its attempts differ.
/// Before cluster version 5, and in release 1.2.0, a relay sends it as a unique key with a window, or as the idempotency key of a
/// batch of one job. Either form can be the first to arrive.
/// </summary>
/// <remarks>
/// An implied key is sent at any cluster version, because this node may not have applied an upgrade yet. Before version 5, every
/// release ignores the field.
/// </remarks>
/// <param name="Path">The request's path.</param>
/// <param name="RequestKey">The request's idempotency key, or null.</param>
public readonly record struct OutboxKeys(Caller Caller, string Path, string? RequestKey)
{
    private const int UuidLength = 36;

    private static ReadOnlySpan<byte> Prefix => "outbox:"u8;

    /// <summary>Returns the <see cref="DeduplicationKey.FormerRequest"/> for a deduplication key.</summary>
    public ReadOnlySpan<byte> FormerRequestOf(ReadOnlySpan<byte> key) =>
        key.StartsWith(Prefix) ? IdempotencyKey.Of(Caller, Path, Encoding.UTF8.GetString(key), body: []).ScopedKey : default;

    /// <summary>Returns the deduplication key of a row that is sent with a window, or null for any other job.</summary>
    public byte[]? ImpliedBy(scoped in JobSpec job) =>
        job is { UniqueWindowMs: DeduplicationKey.WindowMs, OnConflict: ConflictChoice.Return } ? OfRow(job.UniqueKey) : null;

    /// <summary>Returns the deduplication key of a row that is sent alone, or null for any other request.</summary>
    public byte[]? ImpliedByRequest() => RequestKey is null ? null : OfRow(Encoding.ASCII.GetBytes(RequestKey));

    /// <summary>Other programs may use the prefix too, with row numbers that repeat.</summary>
    private byte[]? OfRow(ReadOnlySpan<byte> key) =>
        key.Length == Prefix.Length + UuidLength
        && key.StartsWith(Prefix)
        && Utf8Parser.TryParse(key[Prefix.Length..], out Guid _, out _)
            ? key.ToArray()
            : null;
}

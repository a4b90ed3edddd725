using System.Runtime.InteropServices;
using RaftQueue.Jobs.Structures;

namespace RaftQueue.Jobs.State;

/// <summary>The page layout (little endian) of a stored idempotency key.</summary>
[StructLayout(LayoutKind.Sequential, Pack = 2, Size = RecordSize)]
internal struct IdempotencyRecord
{
    public const int RecordSize = 58;

    /// <summary>The hash that identifies the idempotency key (see <see cref="Commands.CommandEnvelope.ScopedKey"/>).</summary>
    public UInt128 Key;

    /// <summary>The hash of the request body.</summary>
    public UInt128 Body;

    /// <summary>The log index at which the request was first applied.</summary>
    public long Index;

    /// <summary>The encoded result or, for a lease request, its grants.</summary>
    public BlobRef Result;

    /// <summary>
    /// The expiry time in Unix milliseconds. It is 0 for a lease request, whose key is instead removed when the last lease that
    /// it granted ends.
    /// </summary>
    public UInt48 ExpiresAt;

    /// <summary>The request's type. Bit 15 is zero and reserved to announce new fields in <see cref="Result"/>.</summary>
    public CommandType Type;

    /// <summary>The number of the request's leases that are still active.</summary>
    public ushort Leases;
}

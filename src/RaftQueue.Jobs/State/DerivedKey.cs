using System.Security.Cryptography;
using RaftQueue.MessagePack;

namespace RaftQueue.Jobs.State;

/// <summary>
/// Derives a unique key from a payload according to a queue's <c>uniqueBy</c>. The key is a JSON array, in canonical form, of the
/// values at the pointers (RFC 6901). A key that would be too long is replaced by its SHA-256 hash. Numbers are compared as
/// written, and the last of duplicate property names wins.
/// </summary>
internal sealed class DerivedKey : IDisposable
{
    private const int RetainedBytes = 4096;
    private readonly PooledBuffer _key = new();
    private readonly PointerResolver _resolver = new();
    private readonly Dictionary<int, (byte[] Key, bool LacksFields)> _ofList = []; // By JobSpec.Position.
    private bool _lacksFields; // See LacksFields. It concerns the last payload.

    private static ReadOnlySpan<byte> DigestPrefix => "sha256:"u8;

    private CanonicalJson Canonical => new(_resolver, _key);

    /// <summary>Returns whether <see cref="Derive"/> could have returned the key.</summary>
    public static bool HasForm(ReadOnlySpan<byte> key) =>
        key is [(byte)'[', .., (byte)']']
        || (key.StartsWith(DigestPrefix) && key.Length == DigestPrefix.Length + (2 * SHA256.HashSizeInBytes));

    public void BeginList() => _ofList.Clear();

    /// <summary>Returns the key of a job in the current list. It is derived once, however many checks need it.</summary>
    public byte[] Of(UniquePointers pointers, scoped in JobSpec job, bool needsAllFields, WorkMeter work)
    {
        if (_ofList.TryGetValue(job.Position, out (byte[] Key, bool) known))
            return known.Key;
        byte[] key = Derive(pointers, job.PayloadKind, job.Payload, needsAllFields).ToArray();
        work.AddParsed(job.Payload.Length * (needsAllFields && _lacksFields ? 2L : 1));
        _ofList[job.Position] = (key, _lacksFields);
        return key;
    }

    /// <summary>
    /// Returns whether a job for which <see cref="Of"/> was called lacks a field that it needs, or else lacks all fields.
    /// </summary>
    public bool LacksFields(scoped in JobSpec job) => _ofList[job.Position].LacksFields;

    /// <summary>Returns the key for a payload. The span is valid until the next call.</summary>
    /// <param name="needsAllFields">Whether a missing value makes the whole payload the key, instead of counting as null.</param>
    public ReadOnlySpan<byte> Derive(
        UniquePointers pointers,
        PayloadKind kind,
        ReadOnlySpan<byte> payload,
        bool needsAllFields = false
    )
    {
        _key.Clear();
        _lacksFields = true;
        ReadOnlySpan<Range> values = _resolver.Resolve(pointers, kind == PayloadKind.Json ? payload : default);
        bool hasValue = false;
        for (int i = 0; i < values.Length; i++)
        {
            Canonical.Append(i == 0 ? (byte)'[' : (byte)',');
            hasValue |= !payload[values[i]].IsEmpty;
            if (Canonical.TryAppend(payload[values[i]]))
                continue;
            if (needsAllFields)
                return DigestOf(kind, payload);
            _key.Write("null"u8);
        }

        Canonical.Append((byte)']');
        _lacksFields = !hasValue;
        return _key.Length <= JobLimits.MaxKeyBytes ? _key.WrittenSpan : Digest();
    }

    public void Trim()
    {
        _key.Clear(RetainedBytes);
        _resolver.Trim();
        _ofList.Clear();
        _ofList.TrimExcess();
    }

    public void Dispose() => _key.Dispose();

    /// <summary>The first byte keeps the hashed text apart from that of any array of values.</summary>
    private ReadOnlySpan<byte> DigestOf(PayloadKind kind, ReadOnlySpan<byte> payload)
    {
        _key.Clear();
        Canonical.Append((byte)kind);
        if (kind != PayloadKind.Json || !Canonical.TryAppend(payload))
            _key.Write(payload);
        return Digest();
    }

    private ReadOnlySpan<byte> Digest()
    {
        Span<byte> hash = stackalloc byte[SHA256.HashSizeInBytes];
        SHA256.HashData(_key.WrittenSpan, hash);
        _key.Clear();
        _key.Write(DigestPrefix);
        Convert.TryToHexStringLower(hash, _key.GetSpan(2 * hash.Length), out int written);
        _key.Advance(written);
        return _key.WrittenSpan;
    }
}

using System.Buffers.Binary;
using System.Security.Cryptography;
using RaftQueue.Jobs;

namespace RaftQueue.JobService;

/// <summary>An immutable index of the callers for one <see cref="AccessTokenSet"/>.</summary>
internal sealed class TokenDirectory
{
    private readonly Dictionary<ulong, Caller> _byId = [];

    // Keyed by the first half of each of a token's hashes. The timing of a lookup reveals at most a part of a hash, from which no
    // secret can be computed.
    private readonly Dictionary<UInt128, Caller> _byHash = [];

    /// <param name="previous">The directory whose callers are reused, because they track when their tokens were used.</param>
    public TokenDirectory(AccessTokenSet source, TokenDirectory? previous)
    {
        Source = source;
        foreach (AccessToken token in source.Tokens)
        {
            Caller caller = previous?.Find(token.Id) ?? new Caller(token);
            _byId.Add(token.Id, caller);
            _byHash[KeyOf(token.BearerHash.Span)] = caller;
            _byHash[KeyOf(token.SessionHash.Span)] = caller;
            _byHash[KeyOf(token.FaktoryHash.Span)] = caller;
        }
    }

    public AccessTokenSet Source { get; }

    public Caller? Find(ulong id) => _byId.GetValueOrDefault(id);

    /// <summary>Finds the caller for which <paramref name="hashOf"/> returns the hash of the credential.</summary>
    public Caller? Find(ReadOnlySpan<byte> credential, Func<AccessToken, ReadOnlyMemory<byte>> hashOf)
    {
        Span<byte> hash = stackalloc byte[AccessToken.HashBytes];
        SHA256.HashData(credential, hash);
        return
            _byHash.TryGetValue(KeyOf(hash), out Caller? caller)
            && CryptographicOperations.FixedTimeEquals(hash, hashOf(caller.Token!).Span)
            ? caller
            : null;
    }

    private static UInt128 KeyOf(ReadOnlySpan<byte> hash) => BinaryPrimitives.ReadUInt128LittleEndian(hash);
}

using System.Security.Cryptography;
using RaftQueue.JobService;

namespace RaftQueue.Faktory;

/// <summary>
/// Verifies the AdminToken as a Faktory password. The client sends a hash of the password and the salt from the server's
/// greeting. That salt is the cluster's, because the hashes of access tokens are computed when they are created.
/// </summary>
/// <param name="previous">A second password that is accepted during a rotation.</param>
public sealed class FaktoryPassword(string text, string? previous)
{
    private volatile Expected? _expected;

    /// <summary>Verifies the client's hash in constant time.</summary>
    internal bool Verify(ReadOnlySpan<byte> proof, string salt, out bool isPrevious)
    {
        if (_expected is not { } expected || expected.Salt != salt)
            _expected = expected = new Expected(
                salt,
                TokenSecret.FaktoryProof(text, salt),
                previous is null ? null : TokenSecret.FaktoryProof(previous, salt)
            );
        isPrevious = expected.Previous is not null && CryptographicOperations.FixedTimeEquals(proof, expected.Previous);
        return CryptographicOperations.FixedTimeEquals(proof, expected.Current) | isPrevious;
    }

    private sealed record Expected(string Salt, byte[] Current, byte[]? Previous);
}

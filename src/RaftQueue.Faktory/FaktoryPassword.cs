using System.Globalization;
using System.Security.Cryptography;
using System.Text;

namespace RaftQueue.Faktory;

/// <summary>
/// Verifies the Faktory password. The client sends a hash of the password and a salt from the server's greeting. The salt is
/// fixed for the lifetime of the process, so only the expected hashes need to be kept in memory.
/// </summary>
public sealed class FaktoryPassword
{
    private const int Iterations = 4096;
    private const int SaltBytes = 16;

    private readonly byte[] _expected;
    private readonly byte[]? _expectedPrevious;

    /// <param name="previous">A second password that is accepted during a rotation. The greeting has one salt for both.</param>
    public FaktoryPassword(string text, string? previous)
    {
        Salt = Convert.ToHexStringLower(RandomNumberGenerator.GetBytes(SaltBytes));
        _expected = Hash(text);
        _expectedPrevious = previous is null ? null : Hash(previous);
    }

    private string Salt { get; }

    /// <summary>
    /// The hash iteration count and the salt, formatted as JSON fields for the greeting that the server sends to a new client.
    /// </summary>
    internal string Fields => string.Create(CultureInfo.InvariantCulture, $"\"i\":{Iterations},\"s\":\"{Salt}\"");

    /// <summary>Verifies the client's hexadecimal hash in constant time.</summary>
    internal bool Verify(string passwordHash, out bool isPrevious)
    {
        Span<byte> hash = stackalloc byte[SHA256.HashSizeInBytes];
        bool isHash =
            Convert.FromHexString(passwordHash, hash, out _, out int written) == System.Buffers.OperationStatus.Done
            && written == hash.Length;
        isPrevious = CryptographicOperations.FixedTimeEquals(hash, _expectedPrevious) & isHash;
        return (CryptographicOperations.FixedTimeEquals(hash, _expected) & isHash) | isPrevious;
    }

    private byte[] Hash(string text)
    {
        byte[] hash = Encoding.UTF8.GetBytes(text + Salt);
        for (int i = 0; i < Iterations; i++)
            hash = SHA256.HashData(hash);
        return hash;
    }
}

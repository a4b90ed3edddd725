using System.Security.Cryptography;
using System.Text;

namespace RaftQueue.Transport;

/// <summary>
/// The secret shared by the nodes of a cluster. It is never sent. A node proves that it knows the secret with an HMAC-SHA256 over
/// the preceding exchange.
/// </summary>
/// <param name="secret">Any string that cannot be guessed.</param>
/// <param name="previous">A second secret that is also accepted during a rolling rotation, or null.</param>
public sealed class ClusterSecret(string secret, string? previous = null)
{
    /// <summary>
    /// The size of the value with which a node proves that it knows the cluster secret: one HMAC for the current secret and one
    /// for the previous secret.
    /// </summary>
    internal const int ProofBytes = 2 * HMACSHA256.HashSizeInBytes;

    private readonly byte[][] _keys = [Encoding.UTF8.GetBytes(secret), Encoding.UTF8.GetBytes(previous ?? secret)];

    /// <summary>Returns an HMAC of the statement, which proves knowledge of the secret without revealing it.</summary>
    /// <param name="statement">The data to authenticate. It must differ for each connection and for each of its two ends.</param>
    internal byte[] Prove(ReadOnlySpan<byte> statement) =>
        [.. HMACSHA256.HashData(_keys[0], statement), .. HMACSHA256.HashData(_keys[1], statement)];

    /// <summary>Returns whether the proof was made with a secret that this node accepts.</summary>
    internal bool Verify(ReadOnlySpan<byte> statement, ReadOnlySpan<byte> proof)
    {
        bool isValid = false;
        foreach (byte[] key in _keys)
        {
            byte[] expected = HMACSHA256.HashData(key, statement);
            for (int part = 0; part < ProofBytes; part += expected.Length)
                isValid |= CryptographicOperations.FixedTimeEquals(proof.Slice(part, expected.Length), expected);
        }

        return isValid;
    }
}

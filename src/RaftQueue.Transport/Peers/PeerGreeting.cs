using System.Buffers.Binary;
using System.Security.Authentication;
using System.Security.Cryptography;
using RaftQueue.Primitives;

namespace RaftQueue.Transport;

/// <summary>
/// The first bytes on a connection, exchanged before any frame is parsed. Both ends send their node id and a nonce. If there is a
/// <see cref="ClusterSecret"/>, the dialer proves knowledge of it first and the listener second, so an unauthenticated client
/// learns nothing. A proof covers both greetings and the prover's role, so it cannot be replayed on another connection, to
/// another node, or back to its sender.
/// </summary>
internal static class PeerGreeting
{
    private const int GreetingBytes = 40; // magic u32, node i32, 32-byte nonce
    private const uint Magic = 0x3147_5172; // "rQG1"
    private const uint MagicWithSecret = 0x3153_5172; // "rQS1"

    /// <summary>Exchanges greetings and returns the remote node's id, which is authenticated if there is a secret.</summary>
    /// <param name="connection">A connection on which nothing has been sent yet.</param>
    /// <param name="dialed">The node that this side dialed, or null for an inbound connection.</param>
    /// <param name="secret">The cluster secret, or null to accept any node.</param>
    /// <exception cref="AuthenticationException">
    /// The other side is not a node of this cluster, or has a different secret.
    /// </exception>
    public static async Task<NodeId> ExchangeAsync(
        PeerConnection connection,
        NodeId self,
        NodeId? dialed,
        ClusterSecret? secret,
        CancellationToken cancellationToken
    )
    {
        byte[] mine = new byte[GreetingBytes];
        BinaryPrimitives.WriteUInt32LittleEndian(mine, secret is null ? Magic : MagicWithSecret);
        BinaryPrimitives.WriteInt32LittleEndian(mine.AsSpan(4), self.Value);
        RandomNumberGenerator.Fill(mine.AsSpan(8));
        await connection.WriteAsync(mine, cancellationToken);
        byte[] theirs = new byte[GreetingBytes];
        await connection.ReadExactlyAsync(theirs, cancellationToken);
        uint magic = BinaryPrimitives.ReadUInt32LittleEndian(theirs);
        var node = new NodeId(BinaryPrimitives.ReadInt32LittleEndian(theirs.AsSpan(4)));
        if (magic is not (Magic or MagicWithSecret) || node.Value <= 0)
            throw new AuthenticationException("invalid greeting; the other side is not a RaftQueue node");
        if (magic == Magic != secret is null)
            throw new AuthenticationException(
                $"ClusterSecret is "
                    + $"{(secret is null ? $"missing here and set on node {node}" : $"set here and missing on node {node}")}"
            );
        if (secret is null)
            return node;
        if (dialed is not null && dialed != node)
            throw new AuthenticationException($"expected node {dialed}, but node {node} responded");
        byte[] transcript = dialed is null ? [.. theirs, .. mine] : [.. mine, .. theirs];
        if (dialed is null)
        {
            await VerifyProofAsync(1);
            await connection.WriteAsync(secret.Prove([2, .. transcript]), cancellationToken);
        }
        else
        {
            await connection.WriteAsync(secret.Prove([1, .. transcript]), cancellationToken);
            await VerifyProofAsync(2);
        }

        return node;

        async Task VerifyProofAsync(byte role)
        {
            byte[] proof = new byte[ClusterSecret.ProofBytes];
            string mismatch = $"node {node} uses another ClusterSecret; it must be the same on all nodes";
            try
            {
                await connection.ReadExactlyAsync(proof, cancellationToken);
            }
            catch (IOException exception) when (dialed is not null)
            {
                throw new AuthenticationException($"{mismatch} (the node closed the connection)", exception);
            }

            if (!secret.Verify([role, .. transcript], proof))
                throw new AuthenticationException(mismatch);
        }
    }
}

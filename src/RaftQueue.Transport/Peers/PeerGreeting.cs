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
    /// <param name="called">The node that this side dialed, or null for an inbound connection.</param>
    /// <param name="secret">The cluster secret, or null to accept any node.</param>
    /// <exception cref="AuthenticationException">
    /// The other side is not a node of this cluster, or has a different secret.
    /// </exception>
    public static async Task<NodeId> ExchangeAsync(PeerConnection connection, NodeId self, NodeId? called, ClusterSecret? secret, CancellationToken cancel)
    {
        byte[] mine = new byte[GreetingBytes];
        BinaryPrimitives.WriteUInt32LittleEndian(mine, secret is null ? Magic : MagicWithSecret);
        BinaryPrimitives.WriteInt32LittleEndian(mine.AsSpan(4), self.Value);
        RandomNumberGenerator.Fill(mine.AsSpan(8));
        await connection.WriteAsync(mine, cancel);
        byte[] theirs = new byte[GreetingBytes];
        await connection.ReadExactlyAsync(theirs, cancel);
        uint magic = BinaryPrimitives.ReadUInt32LittleEndian(theirs);
        var node = new NodeId(BinaryPrimitives.ReadInt32LittleEndian(theirs.AsSpan(4)));
        if (magic is not (Magic or MagicWithSecret) || node.Value <= 0) throw new AuthenticationException("invalid greeting; the other side is not a RaftQueue node");
        if (magic == Magic != secret is null)
            throw new AuthenticationException($"ClusterSecret is {(secret is null ? $"missing here and set on node {node}" : $"set here and missing on node {node}")}");
        if (secret is null) return node;
        if (called is not null && called != node) throw new AuthenticationException($"expected node {called}, but node {node} responded");
        byte[] callerThenCalled = called is null ? [.. theirs, .. mine] : [.. mine, .. theirs];
        if (called is null)
        {
            await HearAsync(1);
            await connection.WriteAsync(secret.Prove([2, .. callerThenCalled]), cancel);
        }
        else
        {
            await connection.WriteAsync(secret.Prove([1, .. callerThenCalled]), cancel);
            await HearAsync(2);
        }

        return node;

        async Task HearAsync(byte end)
        {
            byte[] proof = new byte[ClusterSecret.ProofBytes];
            string differs = $"node {node} uses another ClusterSecret; it must be the same on all nodes";
            try
            {
                await connection.ReadExactlyAsync(proof, cancel);
            }
            catch (IOException exception) when (called is not null)
            {
                throw new AuthenticationException($"{differs} (the node closed the connection)", exception);
            }

            if (!secret.IsProved([end, .. callerThenCalled], proof)) throw new AuthenticationException(differs);
        }
    }
}

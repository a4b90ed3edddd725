using RaftQueue.Primitives;

namespace RaftQueue.Transport;

/// <summary>
/// What a network tells. Called on its threads, must not block. For one peer the calls never overlap: Connected, any number of
/// Received, Disconnected, and again; nothing of an old connection comes after Connected of a new one. Calls for
/// different peers do overlap.
/// </summary>
public interface IPeerHandler
{
    /// <summary>The handshake is complete; <see cref="Handshake.Incarnation"/> may be one that nobody knows yet (a wiped node).</summary>
    void Connected(NodeId peer, Handshake theirs);

    /// <summary>The connection is gone. <paramref name="orderly"/> when one side said so first.</summary>
    void Disconnected(NodeId peer, bool orderly);

    /// <summary>
    /// A connection was refused by either side. The reason names the setting and both values. A peer whose settings differ is
    /// tried again every two seconds, so this repeats. <paramref name="peer"/> is null while it is not known who called.
    /// </summary>
    void Refused(NodeId? peer, string reason);

    /// <summary>
    /// Two processes run as <paramref name="node"/>, perhaps one of them on a copy of the other's data directory. The second was refused, because the
    /// first answers. When it is this node, this process is the second and has to end.
    /// </summary>
    void RunsAlready(NodeId node, string reason);

    /// <summary>
    /// A node of this cluster that is no peer called, and was refused. It calls again soon, and is let in when
    /// <see cref="IPeerNetwork.UpdatePeers"/> has made it one.
    /// </summary>
    void Called(Handshake theirs);

    /// <summary>A whole message. <paramref name="payload"/> is on the managed heap and the handler may keep it.</summary>
    void Received(NodeId peer, FrameKind kind, ShardId shard, ReadOnlyMemory<byte> payload);

    /// <summary>
    /// Follows the last <see cref="Received"/> of what has arrived from a peer, on the same thread. The network holds no lock, so the handler may
    /// do short work here, and send. It may come without a message before it, and beside any other call.
    /// </summary>
    void EndOfBatch()
    {
    }

    /// <summary>What this node answers to a <see cref="FrameKind.BootstrapAsk"/>; the network sends it.</summary>
    BootstrapAnswer AnswerBootstrap();

    /// <summary>
    /// What this node says first to <paramref name="target"/>. Called without any order to the other methods, also for a
    /// node that turns out not to be a member.
    /// </summary>
    Handshake OurHandshake(NodeId target);
}

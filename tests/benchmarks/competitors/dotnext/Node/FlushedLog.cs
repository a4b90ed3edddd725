using DotNext.IO.Log;
using DotNext.Net.Cluster.Consensus.Raft;
using DotNext.Net.Cluster.Consensus.Raft.StateMachine;

namespace RaftQueue.PeerOnDotNext.Node;

/// <summary>
/// DotNext's log, changed so that followers flush entries before acknowledging them. Without this fix, confirmed writes are lost
/// when all processes die simultaneously.
/// </summary>
internal sealed class FlushedLog(WriteAheadLog.Options options, IStateMachine state)
    : WriteAheadLog(options, state),
        IAuditTrail<IRaftLogEntry>
{
    async ValueTask IAuditTrail<IRaftLogEntry>.AppendAsync<TEntry>(
        ILogEntryProducer<TEntry> entries,
        long startIndex,
        bool skipCommitted,
        CancellationToken token
    )
    {
        await AppendAsync(entries, startIndex, skipCommitted, token);
        await FlushAsync(token);
    }
}

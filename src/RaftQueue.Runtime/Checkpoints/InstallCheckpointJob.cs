using RaftQueue.Jobs;
using RaftQueue.Pages;
using RaftQueue.Primitives;

namespace RaftQueue.Runtime;

/// <summary>
/// Installs a checkpoint that was fetched from a peer. It writes the page table, syncs the file, loads the state and passes it to
/// Raft and the apply loop. Until then, the apply loop may apply only entries before the checkpoint's index.
/// </summary>
internal sealed class InstallCheckpointJob(NodeShared node, CheckpointFiles files, ShardApply apply, ShardTransfer transfer)
    : ICheckpointJob
{
    private const long PollMicroseconds = 1_000;

    private readonly CheckpointInstaller _installer = transfer.Installer!;
    private volatile Hold _hold = Hold.NotRequested;

    private enum Hold
    {
        NotRequested,
        Requested,
        Held,
        Rejected,
    }

    public long RunSlice(long nowMicroseconds)
    {
        switch (_hold)
        {
            case Hold.NotRequested:
                transfer.ReportProgress("installing", NodeId.None);
                _hold = Hold.Requested;
                apply.HoldBelow(_installer.Info!.Index, held => _hold = held ? Hold.Held : Hold.Rejected);
                return nowMicroseconds + PollMicroseconds;
            case Hold.Requested:
                return nowMicroseconds + PollMicroseconds;
            case Hold.Rejected:
                // The checkpoint is no longer needed, because this node caught up from the log while the checkpoint was being
                // transferred.
                transfer.End();
                return ILoopBody.Never;
            default:
                if (_installer.AssembleNext())
                    return nowMicroseconds;
                if (_installer.Outcome == CheckpointOutcome.Ready && MatchesAnnouncedState(_installer))
                {
                    Install();
                    return ILoopBody.Never;
                }

                node.Log.Error($"shard {apply.Shard}: the fetched checkpoint cannot be installed: {_installer.Outcome}");
                apply.ReleaseHold();
                transfer.End();
                return ILoopBody.Never;
        }
    }

    /// <summary>
    /// Returns whether the pages received from a peer contain the shard, log index and state hash that the peer announced for its
    /// checkpoint.
    /// </summary>
    public static bool MatchesAnnouncedState(CheckpointInstaller installer)
    {
        CheckpointInfo info = installer.Info!;
        byte[] root = new byte[PageStore.PageSize];
        return installer.TryReadRoot(root) && JobStore.IsStateAt(root, info.Shard, info.Index, info.StateHash);
    }

    private void Install()
    {
        _installer.Commit();
        CheckpointManifest.TryAdd(files, apply.Shard, _installer.Info!);
        CheckpointFile file = files[apply.Shard];
        files.Repaired(apply.Shard);
        (OpenShard state, CheckpointInfo loaded) = ShardOpening.Load(
            file,
            files.StoreOptions(apply.Shard),
            files.MaxClusterVersion
        );
        node.Log.Info($"shard {apply.Shard}: checkpoint at index {loaded.Index} installed, {file.Pages} pages");
        // Keep the shard's checkpoint file locked, so that no other checkpoint starts until the apply loop has switched to the
        // new state.
        apply.Replica.Loop.Post(now => apply.Replica.Install(loaded, state, now));
        transfer.End(releasesClaim: false);
    }
}

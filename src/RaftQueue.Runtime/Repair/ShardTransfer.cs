using RaftQueue.Pages;
using RaftQueue.Primitives;
using RaftQueue.Transport;

namespace RaftQueue.Runtime;

/// <summary>
/// Transfers one shard's state from its peers. It locks the shard's checkpoint file, verifies the local pages if they may be
/// corrupt, fetches the differing pages from one peer after another, and installs the result. Fetched pages are kept if a
/// connection breaks, if a peer moves to a newer checkpoint, and while no peer can continue. Its steps run alternately on the
/// checkpoint loop and on network threads; the replica loop sets the minimum checkpoint index and the peers to try.
/// </summary>
internal sealed class ShardTransfer(
    NodeShared node,
    CheckpointLoop checkpoints,
    CheckpointFiles files,
    ITransferClient client,
    ShardApply apply,
    CancellationToken stopping
) : ICheckpointJob
{
    private const long PollMicroseconds = 1_000;
    private const long PauseMicroseconds = 500_000;
    private const long IdleTimeoutMicroseconds = 30_000_000;

    private readonly Lock _gate = new();
    private Step _step = Step.New;
    private LogIndex _atLeast;
    private NodeId[] _sources = [];
    private long _wantedAt;
    private long _pausedUntil;

    private enum Step
    {
        New,
        Claimed,
        Fetching,
        Paused,
        Installing,
        Finished,
    }

    public ShardId Shard => apply.Shard;

    /// <summary>The current or most recent fetch. The task never faults.</summary>
    public Task Fetching { get; private set; } = Task.CompletedTask;

    /// <summary>Whether the transfer has ended, successfully or not.</summary>
    public bool IsFinished
    {
        get
        {
            lock (_gate)
                return _step == Step.Finished;
        }
    }

    /// <summary>The exception from a bug or a disk failure, if any. Valid after the transfer has ended.</summary>
    public Exception? Failure { get; private set; }

    /// <summary>
    /// The installer that receives the fetched pages, or null until this transfer has exclusive use of the shard's checkpoint
    /// file.
    /// </summary>
    public CheckpointInstaller? Installer { get; private set; }

    /// <summary>
    /// Sets the minimum checkpoint index that Raft needs and the peers to try, in order, and starts or resumes the transfer.
    /// Called on the replica loop.
    /// </summary>
    public void Want(LogIndex atLeast, NodeId[] sources, long nowMicroseconds)
    {
        lock (_gate)
        {
            _atLeast = LogIndex.Max(_atLeast, atLeast);
            _sources = sources;
            _wantedAt = nowMicroseconds;
            bool begins = _step == Step.New;
            bool resumes = _step == Step.Paused && nowMicroseconds >= _pausedUntil;
            if (!begins && !resumes)
                return;
            _step = begins ? Step.Claimed : Step.Fetching;
        }

        checkpoints.Post(this);
    }

    /// <summary>
    /// Abandons a paused transfer that has not been requested recently, which releases the file. Called on the replica loop.
    /// </summary>
    public void Sweep(long nowMicroseconds)
    {
        lock (_gate)
        {
            if (_step != Step.Paused || nowMicroseconds - Math.Max(_wantedAt, _pausedUntil) < IdleTimeoutMicroseconds)
                return;
            _step = Step.Installing;
        }

        node.Log.Info($"shard {Shard}: the checkpoint is no longer needed");
        checkpoints.Post(new CheckpointTask(() => End()));
    }

    /// <summary>
    /// Runs one step of the checkpoint transfer on the checkpoint loop. The transfer has exclusive use of the shard's checkpoint
    /// file until <see cref="End"/>. It verifies the pages left by an earlier transfer, and the local pages if any may be
    /// corrupt, and then fetches pages until the checkpoint is complete or no peer has more.
    /// </summary>
    public long RunSlice(long nowMicroseconds)
    {
        if (stopping.IsCancellationRequested)
        {
            End(releasesClaim: Installer is not null);
            return ILoopBody.Never;
        }

        if (Installer is null && !checkpoints.TryBegin(Shard))
        {
            // The checkpoint file is locked by a local checkpoint that is queued after this job, or by the installation of a
            // peer's checkpoint, so retry shortly.
            checkpoints.PostLater(this, nowMicroseconds + PollMicroseconds);
            return ILoopBody.Never;
        }

        Installer ??= files[Shard].BeginInstall(files.NeedsRepair(Shard));
        if (Installer.Info is null && Installer.VerifyNext())
        {
            // Verifying a large state takes minutes, so let other shards' checkpoints run in between.
            ReportVerifyProgress();
            checkpoints.PostLater(this, nowMicroseconds);
            return ILoopBody.Never;
        }

        Fetching = FetchAsync();
        return ILoopBody.Never;
    }

    /// <summary>
    /// Ends the checkpoint transfer. If <c>releasesClaim</c> is true, also gives up the exclusive use of the shard's checkpoint
    /// file, so that other checkpoint work can start.
    /// </summary>
    public void End(Exception? failure = null, bool releasesClaim = true)
    {
        Installer?.Dispose();
        apply.Link.AddFetchedBytes(Installer?.Progress.BytesFetched ?? 0);
        apply.Link.Transfer = null;
        if (releasesClaim)
            checkpoints.End(Shard);
        lock (_gate)
        {
            Failure = failure;
            _step = Step.Finished;
        }
    }

    public void ReportProgress(string phase, NodeId from)
    {
        InstallProgress progress = Installer!.Progress;
        LogIndex index = Installer.Info?.Index ?? LogIndex.Zero;
        apply.Link.Transfer = new TransferStatus(
            phase,
            from,
            index,
            progress.PagesFetched,
            progress.PagesNeeded,
            progress.BytesFetched
        );
    }

    private void ReportVerifyProgress()
    {
        (long needed, long done) = Installer!.Verified;
        string phase = Installer.IsVerifyingOwn ? "verifying" : "resuming";
        if (apply.Link.Transfer?.Phase != phase)
            node.Log.Info($"shard {Shard}: {phase}, {needed} local pages to read");
        apply.Link.Transfer = new TransferStatus(phase, NodeId.None, LogIndex.Zero, done, needed, Bytes: 0);
    }

    private async Task FetchAsync()
    {
        try
        {
            var fetch = new PageFetch(node, client, this, Installer!);
            if (await fetch.RunAsync(Wanted, stopping).ConfigureAwait(false))
                Install();
            else if (Installer!.Outcome == CheckpointOutcome.DiskFull)
                GiveUpWithoutSpace();
            else
                Pause();
        }
        catch (OperationCanceledException)
        {
            node.Log.Info($"shard {Shard}: checkpoint transfer canceled because the node is stopping");
            End();
        }
        catch (Exception exception)
        {
            End(exception);
        }
    }

    private (LogIndex AtLeast, NodeId[] Sources) Wanted()
    {
        lock (_gate)
            return (_atLeast, _sources);
    }

    private void Install()
    {
        lock (_gate)
            _step = Step.Installing;
        InstallProgress progress = Installer!.Progress;
        node.Log.Info(
            $"shard {Shard}: received {progress.PagesFetched} pages of the checkpoint at {Installer.Info!.Index}, "
                + $"{progress.BytesFetched} bytes"
                + $" were fetched, {Installer.CorruptPages} local pages were corrupt"
        );
        checkpoints.Post(new InstallCheckpointJob(node, files, apply, this));
    }

    private void Pause()
    {
        ReportProgress("waiting", NodeId.None);
        lock (_gate)
        {
            _pausedUntil = node.Clock.MonotonicMicroseconds + PauseMicroseconds;
            _step = Step.Paused;
        }
    }

    /// <summary>
    /// Ends the transfer because the disk is full. The published status is kept, because it is the only indication of why the
    /// node is not catching up.
    /// </summary>
    private void GiveUpWithoutSpace()
    {
        node.Log.Error($"shard {Shard}: not enough disk space for the checkpoint");
        ReportProgress("noSpace", NodeId.None);
        TransferStatus? status = apply.Link.Transfer;
        End();
        apply.Link.Transfer = status;
    }

    /// <summary>
    /// Removes the reported status of a checkpoint transfer some time after it has ended, if no new transfer has started. Called
    /// on the replica loop.
    /// </summary>
    public void ClearStatus() => apply.Link.Transfer = null;
}

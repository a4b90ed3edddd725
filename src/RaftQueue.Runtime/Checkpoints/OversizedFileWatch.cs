using RaftQueue.Pages;
using RaftQueue.Primitives;

namespace RaftQueue.Runtime;

/// <summary>
/// Requests checkpoints while the checkpoint file is oversized. After a purge, the file shrinks with each checkpoint, but an idle
/// cluster would not take any. It gives up if the file does not shrink. Used on the replica loop.
/// </summary>
internal sealed class OversizedFileWatch(ShardLink link)
{
    private const int MaxSizeFactor = 3;
    private const long GraceBytes = 64 << 20;
    private const int MaxAttempts = 8; // the file's allowed size drops once the largest state is six checkpoints old

    private LogIndex _seen;
    private long _shortest = long.MaxValue;
    private int _attempts;

    /// <summary>Returns whether the file is much larger than the state and another checkpoint may shrink it.</summary>
    public bool WantsCheckpoint()
    {
        long file = link.Checkpoint.FileBytes;
        if (file <= (MaxSizeFactor * link.Applied.Pages.AllocatedPages * PageStore.PageSize) + GraceBytes)
        {
            _shortest = long.MaxValue;
            _attempts = 0;
            return false;
        }

        if (link.CheckpointIndex != _seen)
        {
            _seen = link.CheckpointIndex;
            _attempts = file < _shortest ? 1 : _attempts + 1;
            _shortest = Math.Min(_shortest, file);
        }

        return _attempts <= MaxAttempts;
    }
}

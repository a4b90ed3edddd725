using RaftQueue.Pages;
using RaftQueue.Primitives;

namespace RaftQueue.Runtime;

/// <summary>Classifies the exception that stopped a node (see <see cref="Node.Completion"/>).</summary>
public static class NodeFailure
{
    /// <summary>
    /// Returns whether a restart repairs the failure. This is the case if the node could not read its own data or found that its
    /// state diverged from the other nodes. It is not the case after a failed write or fsync, or after a bug.
    /// </summary>
    public static bool IsRepairedByRestart(Exception failure)
    {
        for (Exception? each = failure; each is not null; each = each.InnerException)
        {
            if (each is CheckpointCorruptedException or StateDivergedException or DiskException { IsRead: true })
                return true;
        }

        return false;
    }
}

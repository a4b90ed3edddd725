using RaftQueue.Consensus;
using RaftQueue.Jobs;
using RaftQueue.Pages;

namespace RaftQueue.Runtime;

/// <summary>
/// The state of one shard: its pages, the job store in those pages, and the membership as of the applied index.
/// </summary>
internal sealed class OpenShard(PageStore pages, JobStore store, MembershipRecord? membership)
{
    public PageStore Pages { get; } = pages;

    public JobStore Store { get; } = store;

    /// <summary>The cluster membership as of the applied index. It changes only on the apply loop.</summary>
    public MembershipRecord? Membership { get; set; } = membership;
}

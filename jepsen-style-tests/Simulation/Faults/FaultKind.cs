namespace RaftQueue.Simulation;

/// <summary>
/// A single fault that <see cref="FaultInjector"/> can inject. A <see cref="FaultPattern"/> combines several of them.
/// </summary>
internal enum FaultKind
{
    /// <summary>
    /// Blocks all traffic between the node and its peers. For every kind of fault that blocks traffic, the connections are also
    /// broken if the fault's random seed, <c>FaultEvent.Salt</c>, is odd.
    /// </summary>
    Isolate,

    /// <summary>Blocks traffic to the node; its outgoing traffic still arrives.</summary>
    Deafen,

    /// <summary>Blocks traffic from the node; it still receives everything.</summary>
    Mute,

    /// <summary>Blocks traffic between two nodes in both directions.</summary>
    CutPair,

    /// <summary>Blocks traffic from the node to <c>FaultEvent.Other</c>; the reverse direction stays open.</summary>
    CutOneWay,

    /// <summary>
    /// Cuts the directed links whose bits are set in <c>FaultEvent.Amount</c> (see <see cref="NetworkFaults.Width"/>), which can
    /// express any network partition.
    /// </summary>
    Partition,

    /// <summary>Breaks the connection between two nodes and drops everything in flight. They may reconnect immediately.</summary>
    Disconnect,

    /// <summary>
    /// Holds back all traffic from the node to <c>FaultEvent.Other</c> for the fault's duration, then delivers it.
    /// </summary>
    Clog,

    /// <summary>Drops the node's outgoing consensus messages of one kind, given by <c>FaultEvent.Amount</c>.</summary>
    LoseMessages,

    /// <summary>Aborts checkpoint transfers from the node.</summary>
    BreakTransfers,

    /// <summary>Corrupts the data in checkpoint transfers from the node, while the frames stay valid.</summary>
    CorruptTransfers,

    /// <summary>
    /// Blocks traffic between the node and its clients, but not its peers. If the fault's random seed, <c>FaultEvent.Salt</c>, is
    /// odd, client connections also break.
    /// </summary>
    CutClients,

    /// <summary>Kills the process. Everything it wrote remains readable, whether or not it was synced.</summary>
    Die,

    /// <summary>
    /// Cuts the machine's power, even if the node is not running: unsynced data is kept, lost or torn. If
    /// <c>FaultEvent.Amount</c> is not 0, the peers are not notified, and their connections stay open but silent until the node
    /// returns.
    /// </summary>
    LosePower,

    /// <summary>
    /// Kills the node or cuts its power during one of its next disk operations, possibly in the middle of a write.
    /// </summary>
    CrashInDisk,

    /// <summary>Suspends the process and resumes it later.</summary>
    Pause,

    /// <summary>Suspends the whole machine. Unlike in a pause, its monotonic clock also stops.</summary>
    Sleep,

    /// <summary>Shuts the node down gracefully and restarts it.</summary>
    Stop,

    /// <summary>
    /// Asks the leader of shard <c>FaultEvent.Amount</c> to transfer leadership to the node <c>FaultEvent.Other</c>.
    /// </summary>
    HandOver,

    /// <summary>
    /// Asks the leader of a shard to remove the node <c>FaultEvent.Other</c>. The shard number is <c>FaultEvent.Amount</c>
    /// divided by 2; see <see cref="MembershipFaults"/>.
    /// </summary>
    RemoveMember,

    /// <summary>Asks the leader of a shard to add the node <c>FaultEvent.Other</c> as a learner.</summary>
    AddLearner,

    /// <summary>Asks the leader of a shard to promote the node <c>FaultEvent.Other</c> from learner to voter.</summary>
    PromoteLearner,

    /// <summary>
    /// Sets the node's wall clock to <c>FaultEvent.Amount</c> milliseconds ahead of the correct time (behind, if negative).
    /// </summary>
    JumpWall,

    /// <summary>
    /// Makes the node's monotonic clock run fast (or slow, if negative) by <c>FaultEvent.Amount</c> parts per million.
    /// </summary>
    DriftClock,

    /// <summary>Hangs the log writer in a disk operation.</summary>
    HangLog,

    /// <summary>
    /// Hangs the loops that write checkpoints, write evicted pages and prepare log segments, each in a disk operation.
    /// </summary>
    HangCheckpoint,

    /// <summary>Makes every iteration of the loops that write to disk take <c>FaultEvent.Amount</c> microseconds.</summary>
    SlowDisk,

    /// <summary>Hangs the loop that applies entries and serves reads, in the middle of an iteration.</summary>
    HangApply,

    /// <summary>Makes every iteration of the apply loop take <c>FaultEvent.Amount</c> microseconds.</summary>
    SlowApply,

    /// <summary>An fsync fails (EIO), which must stop the node.</summary>
    FailSync,

    /// <summary>A write fails (EIO).</summary>
    FailWrite,

    /// <summary>A read fails (EIO).</summary>
    FailRead,

    /// <summary>
    /// Creating a file fails (EIO). As with every fault that fails a single disk operation, <c>FaultEvent.Amount</c> selects
    /// which call fails: 1 means the next call of that kind, 2 the one after it, and so on.
    /// </summary>
    FailCreate,

    /// <summary>Allocating space for a file fails (EIO).</summary>
    FailAllocate,

    /// <summary>Changing the length of a file fails (EIO).</summary>
    FailSetLength,

    /// <summary>Renaming fails (EIO).</summary>
    FailRename,

    /// <summary>Deleting fails (EIO).</summary>
    FailDelete,

    /// <summary>Syncing a directory fails (EIO).</summary>
    FailSyncDirectory,

    /// <summary>
    /// Every write and sync fails (EIO) for the fault's duration, and so does every read if <c>FaultEvent.Amount</c> is not 0.
    /// Then the disk recovers. It is replaced by an empty one instead if the fault's random seed, <c>FaultEvent.Salt</c>, is odd
    /// and the cluster can tolerate the loss.
    /// </summary>
    BreakDisk,

    /// <summary>Leaves only <c>FaultEvent.Amount</c> bytes free on the disk for the fault's duration.</summary>
    FullDisk,

    /// <summary>Corrupts a log segment with a bit flip, a misdirected block or a lost write.</summary>
    CorruptLog,

    /// <summary>
    /// Corrupts the checkpoint file of shard <c>FaultEvent.Amount</c> with a bit flip, a misdirected block or a lost write.
    /// </summary>
    CorruptCheckpoint,

    /// <summary>Corrupts one copy of the hard state; see <see cref="DiskCorruptionKind"/>.</summary>
    CorruptHardState,

    /// <summary>Flips a bit in one of the two copies of the node's identity file.</summary>
    CorruptIdentity,

    /// <summary>Erases everything the node has stored.</summary>
    Wipe,

    /// <summary>
    /// Flips a bit in the node's in-memory state of shard <c>FaultEvent.Amount</c>. After the fault's duration, the leader is
    /// made to start a checkpoint, at which the nodes compare state hashes and detect the divergence.
    /// </summary>
    CorruptState,

    /// <summary>Installs the new release. A running process is unaffected, so another fault must restart the node.</summary>
    InstallNewRelease,

    /// <summary>Installs the previous release, which the node runs from its next start.</summary>
    InstallPreviousRelease,

    /// <summary>
    /// Asks the node to raise the cluster version. If the run takes backups and <c>FaultEvent.Salt</c> is odd, one begins too.
    /// </summary>
    RequestUpgrade,
}

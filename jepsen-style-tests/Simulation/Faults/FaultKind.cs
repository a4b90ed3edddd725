namespace RaftQueue.Simulation;

/// <summary>
/// A single fault that <see cref="FaultInjector"/> can inject. A <see cref="FaultPattern"/> combines several of them.
/// </summary>
internal enum FaultKind
{
    /// <summary>
    /// Blocks all traffic to and from the node. For this and the other cuts, an odd salt also breaks the connections.
    /// </summary>
    Isolate,

    /// <summary>Blocks traffic to the node; its outgoing traffic still arrives.</summary>
    Deafen,

    /// <summary>Blocks traffic from the node; it still receives everything.</summary>
    Mute,

    /// <summary>Blocks traffic between two nodes in both directions.</summary>
    CutPair,

    /// <summary>Blocks traffic from the node to the other node; the reverse direction stays open.</summary>
    CutOneWay,

    /// <summary>
    /// Cuts the directed links encoded in the amount (see <see cref="NetworkFaults.Width"/>), to form halves, bridges or rings.
    /// </summary>
    Partition,

    /// <summary>Breaks the connection between two nodes and drops everything in flight. They may reconnect immediately.</summary>
    Disconnect,

    /// <summary>Holds back all traffic from the node to the other node for a while, then delivers it.</summary>
    Clog,

    /// <summary>Drops the node's outgoing consensus messages of the kind given by the amount.</summary>
    LoseMessages,

    /// <summary>Aborts checkpoint transfers from the node.</summary>
    BreakTransfers,

    /// <summary>Corrupts the data in checkpoint transfers from the node, while the frames stay valid.</summary>
    CorruptTransfers,

    /// <summary>
    /// Blocks traffic between the node and its clients, but not its peers. With an odd salt, client connections also break.
    /// </summary>
    CutClients,

    /// <summary>Kills the process. Everything it wrote remains readable, whether or not it was synced.</summary>
    Die,

    /// <summary>
    /// Cuts the machine's power, even if the node is not running: unsynced data is kept, lost or torn. With a nonzero amount the
    /// peers are not notified, and their connections stay open but silent until the node returns.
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

    /// <summary>Asks the leader of a shard (given by the amount) to transfer leadership to the other node.</summary>
    HandOver,

    /// <summary>
    /// Asks the leader of a shard to remove the other node. See <see cref="MembershipFaults"/> for the meaning of the amount.
    /// </summary>
    RemoveMember,

    /// <summary>Asks the leader of a shard to add the other node as a learner.</summary>
    AddLearner,

    /// <summary>Asks the leader of a shard to promote the other node from learner to voter.</summary>
    PromoteLearner,

    /// <summary>Offsets the node's wall clock from now on.</summary>
    JumpWall,

    /// <summary>Makes the node's monotonic clock run fast (or slow, if negative) by the amount, in parts per million.</summary>
    DriftClock,

    /// <summary>Hangs the log writer in a disk operation.</summary>
    HangLog,

    /// <summary>
    /// Hangs the loops that write checkpoints, write evicted pages and prepare log segments, each in a disk operation.
    /// </summary>
    HangCheckpoint,

    /// <summary>Makes every slice of the writing loops take the amount, in microseconds.</summary>
    SlowDisk,

    /// <summary>Hangs the loop that applies entries and serves reads, in the middle of a slice.</summary>
    HangApply,

    /// <summary>Makes every slice of the apply loop take the amount, in microseconds.</summary>
    SlowApply,

    /// <summary>An fsync fails (EIO), which must stop the node.</summary>
    FailSync,

    /// <summary>A write fails (EIO).</summary>
    FailWrite,

    /// <summary>A read fails (EIO).</summary>
    FailRead,

    /// <summary>
    /// Creating a file fails (EIO). As for all single-operation errors, the amount selects which of the next operations of that
    /// kind fails.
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
    /// Every write and sync fails from now on (EIO); with an odd amount, so does every read. Later the device recovers or, if the
    /// salt is odd and the guarantees cover the loss, is replaced by an empty one.
    /// </summary>
    BreakDisk,

    /// <summary>Limits the disk to the amount, in bytes, for a while.</summary>
    FullDisk,

    /// <summary>Corrupts a log segment with a bit flip, a misdirected block or a lost write.</summary>
    CorruptLog,

    /// <summary>Corrupts a shard's checkpoint file in the same ways. The amount selects the shard.</summary>
    CorruptCheckpoint,

    /// <summary>Corrupts one copy of the hard state; see <see cref="DiskCorruptionKind"/>.</summary>
    CorruptHardState,

    /// <summary>Flips a bit in one copy of the identity.</summary>
    CorruptIdentity,

    /// <summary>Erases everything the node has stored.</summary>
    Wipe,

    /// <summary>
    /// Flips a bit in the node's in-memory state of a shard (given by the amount). After the duration, the leader proposes a
    /// checkpoint position, which exposes the divergence.
    /// </summary>
    CorruptState,
}

namespace RaftQueue.Simulation;

/// <summary>
/// The background network conditions of a run, in addition to individual faults. The default is a perfect network.
/// </summary>
/// <remarks>
/// TCP delivers bytes in order or not at all, so loss, duplication and reordering are applied to whole messages before they are
/// encoded. That is harsher than any real connection, but consensus must tolerate it. Requests that the runtime forwards rely on
/// their connection, so they may be lost or delayed but are never duplicated or reordered.
/// </remarks>
internal sealed record NetworkConditions
{
    /// <summary>The maximum delay before the network delivers a message a second time.</summary>
    public const long MaxReplayMs = 3_000;

    /// <summary>The percentage of messages that are dropped.</summary>
    public int LossPercent { get; init; }

    /// <summary>The percentage of consensus messages that are delivered again, up to seconds later.</summary>
    public int ReplayPercent { get; init; }

    /// <summary>The percentage of consensus messages that are overtaken by later ones.</summary>
    public int OvertakenPercent { get; init; }

    /// <summary>
    /// The number of chunks (batches of bytes written to a connection) per thousand that are delayed by up to
    /// <see cref="LateMs"/>, along with everything after them on the connection.
    /// </summary>
    public int LatePerMille { get; init; }

    public int LateMs { get; init; }

    /// <summary>The percentage of writes to a connection that arrive in two separate pieces.</summary>
    public int SplitPercent { get; init; }

    /// <summary>The bandwidth between two nodes in each direction; 0 means unlimited.</summary>
    public long BytesPerMs { get; init; }

    /// <summary>The bandwidth of a checkpoint transfer; 0 means as fast as the disk reads.</summary>
    public long TransferBytesPerMs { get; init; }

    /// <summary>Returns the maximum delay of a message or its duplicate, in milliseconds.</summary>
    public long MaxDelayMs() => (ReplayPercent > 0 ? MaxReplayMs : 0) + (LatePerMille > 0 ? LateMs : 0);

    public override string ToString() =>
        $"loss {LossPercent} %, duplicated {ReplayPercent} %, reordered {OvertakenPercent} %, "
        + $"delayed {LatePerMille} per mille by {LateMs} ms, "
        + $"split {SplitPercent} %, {BytesPerMs} bytes/ms, transfers {TransferBytesPerMs} bytes/ms";
}

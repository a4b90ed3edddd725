namespace RaftQueue.Transport;

/// <summary>The fragmentation and lane flags of a frame. A message that fits in one frame has neither fragment bit set.</summary>
[Flags]
public enum FrameFlags : byte
{
    None = 0,

    /// <summary>More fragments of this message follow in this lane.</summary>
    MoreFollows = 1,

    /// <summary>This is not the first fragment of its message.</summary>
    Continues = 2,

    /// <summary>The frame is sent in the urgent lane, which overtakes the bulk lane at frame boundaries.</summary>
    Urgent = 4,
}

namespace RaftQueue.Transport;

/// <summary>
/// Flags that mark a frame as a fragment of a longer message, or as urgent. A message that fits in one frame has neither fragment
/// bit set.
/// </summary>
[Flags]
public enum FrameFlags : byte
{
    None = 0,

    /// <summary>
    /// More fragments of this message follow. Frames of the other priority (urgent or bulk) may arrive in between.
    /// </summary>
    MoreFollows = 1,

    /// <summary>This is not the first fragment of its message.</summary>
    Continues = 2,

    /// <summary>
    /// The frame has urgent priority. It overtakes queued normal-priority (bulk) frames, but never interrupts a frame.
    /// </summary>
    Urgent = 4,
}

namespace RaftQueue.Faktory.Protocol;

internal enum LineState
{
    /// <summary>The client has closed the stream.</summary>
    Ended,

    Complete,

    /// <summary>The line exceeds the requested length and must still be read or skipped.</summary>
    TooLong,
}

namespace RaftQueue.Pages;

/// <summary>What the holder of a <see cref="PageHandle"/> will do with the page.</summary>
public enum PageIntent
{
    /// <summary>The holder only reads the page.</summary>
    Read,

    /// <summary>The holder may change any byte, so the page becomes part of the next checkpoint.</summary>
    Write,
}

namespace RaftQueue.Simulation;

internal enum DiskCorruptionKind
{
    /// <summary>One bit is flipped.</summary>
    Flipped,

    /// <summary>A torn write: the first part has the new data and the rest has the previous data.</summary>
    Torn,

    /// <summary>A misdirected write: the location contains data that was written for another location.</summary>
    Misdirected,

    /// <summary>The data is replaced with zeros.</summary>
    Zeroed,

    /// <summary>A lost write: the location contains the data from before the last write.</summary>
    Stale,
}

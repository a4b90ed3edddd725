namespace RaftQueue.TestKit;

/// <summary>Specifies which operations of a simulated device fail.</summary>
public enum BrokenParts
{
    None,

    /// <summary>All operations that modify or sync data fail.</summary>
    Writes,

    /// <summary>All operations fail, including reads.</summary>
    All,
}

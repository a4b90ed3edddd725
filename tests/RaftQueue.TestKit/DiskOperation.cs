namespace RaftQueue.TestKit;

/// <summary>The <see cref="FakeDisk"/> calls into which faults can be injected.</summary>
public enum DiskOperation
{
    Create,
    Write,
    DataSync,
    Allocate,
    SetLength,
    Rename,
    Delete,
    SyncDirectory,
    CreateDirectory,

    /// <summary>
    /// A read. Errors can be injected into it, but it does not count toward <c>FakeDisk.Operations</c>, because it changes
    /// nothing.
    /// </summary>
    Read,
}

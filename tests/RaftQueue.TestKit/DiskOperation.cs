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
    /// A read. It changes nothing, so it is not counted in the operation numbers, but errors can be injected into it.
    /// </summary>
    Read,
}

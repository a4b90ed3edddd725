using System.ComponentModel;

namespace RaftQueue.Primitives;

/// <summary>A system call on a file failed.</summary>
public sealed class DiskException : IOException
{
    private const int NoSpace = 28;
    private const int QuotaExceeded = 122;
    private const int NoSpaceOnWindows = 112;

    public DiskException(string message)
        : base(message) { }

    public DiskException(string call, string path, int errno)
        : this(call, path, errno, new Win32Exception(errno).Message) { }

    private DiskException(string call, string path, int errno, string reason)
        : base($"{call} of '{path}' failed: {reason}")
    {
        Call = call;
        Errno = errno;
    }

    /// <summary>Creates the exception from one that the runtime threw.</summary>
    /// <param name="call">The name of the system call.</param>
    /// <param name="path">The path of the file.</param>
    /// <param name="failure">
    /// The runtime's exception. Its innermost exception has the error number in the low 16 bits of its HResult.
    /// </param>
    public DiskException(string call, string path, Exception failure)
        : this(call, path, failure.GetBaseException().HResult & 0xFFFF, ReasonOf(failure.GetBaseException())) { }

    /// <summary>The system call that failed, for example "fdatasync".</summary>
    public string Call { get; } = "";

    /// <summary>The operating system's error number. On Linux, EIO is 5, ENOSPC is 28 and EDQUOT is 122.</summary>
    public int Errno { get; }

    /// <summary>
    /// Whether a sync failed. Earlier writes may then be lost, so this is never a mere allocation failure, regardless of the
    /// error number.
    /// </summary>
    public bool IsSync => Call is "fdatasync" or "fsync";

    /// <summary>Whether previously written data could not be read.</summary>
    public bool IsRead => Call is "pread";

    /// <summary>Whether the disk or the quota is full. Only the allocation failed; existing data is unaffected.</summary>
    public bool IsDiskFull => Errno is NoSpace or QuotaExceeded or NoSpaceOnWindows;

    /// <summary>A negative HResult holds an error number of Windows, even on other systems.</summary>
    private static string ReasonOf(Exception failure) =>
        failure.HResult > 0 ? new Win32Exception(failure.HResult).Message : failure.Message;
}

using System.Runtime.InteropServices;
using System.Runtime.Versioning;
using Microsoft.Win32.SafeHandles;

namespace RaftQueue.Storage;

/// <summary>
/// Disk system calls that the runtime does not offer or whose errors it hides. RandomAccess.FlushToDisk and
/// FileStream.Flush(true) return normally on EROFS, EINVAL and ENOTSUP.
/// </summary>
[SupportedOSPlatform("linux")]
internal static partial class LinuxCalls
{
    private const string Libc = "libc";

    public const int Interrupted = 4;
    public const int WouldBlock = 11;
    public const int InvalidArgument = 22;
    public const int NotSupported = 95;

    public const int OpenReadOnly = 0;
    public const int OpenReadWrite = 2;
    public const int OpenCreate = 0x40;
    public const int OpenCloseOnExec = 0x80000;

    /// <summary>Gets O_DIRECT, whose value depends on the architecture, or null on an architecture that is not listed.</summary>
    public static int? OpenDirect =>
        RuntimeInformation.ProcessArchitecture switch
        {
            Architecture.X64 => 0x4000,
            Architecture.Arm64 => 0x10000,
            _ => null,
        };

    public const int AdviceRandom = 1;
    public const int AdviceWillNeed = 3;
    public const int AdviceDoNotNeed = 4;

    /// <summary>
    /// The RWF_NOWAIT flag of preadv2, which makes a read fail instead of blocking if the data is not in the page cache.
    /// </summary>
    public const int ReadWithoutWaiting = 8;

    public const int LockExclusiveNonBlocking = 2 | 4;

    // FS_IOC_GETFLAGS and FS_IOC_SETFLAGS on x64 and Arm64, and FS_NOCOW_FL.
    public const uint GetFileFlags = 0x80086601;
    public const uint SetFileFlags = 0x40086602;
    public const int NoCopyOnWrite = 0x800000;

    /// <summary>
    /// Resolves symbols from the process itself, as a C program does, instead of from a specific library file. This lets a
    /// preloaded fault injection shim intercept the calls, and makes the name of the C library irrelevant.
    /// </summary>
    static LinuxCalls() =>
        NativeLibrary.SetDllImportResolver(typeof(LinuxCalls).Assembly, static (name, _, _) =>
            name == Libc ? NativeLibrary.GetMainProgramHandle() : IntPtr.Zero
        );

    /// <summary>The C <c>struct iovec</c>, which describes one buffer of a vectored read.</summary>
    [StructLayout(LayoutKind.Sequential)]
    public unsafe struct IoVector
    {
        public void* Base;
        public nuint Length;
    }

    [LibraryImport(Libc, EntryPoint = "open", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    public static partial int Open(string path, int flags, int mode);

    [LibraryImport(Libc, EntryPoint = "fdatasync", SetLastError = true)]
    public static partial int DataSync(SafeFileHandle file);

    [LibraryImport(Libc, EntryPoint = "fsync", SetLastError = true)]
    public static partial int Sync(SafeFileHandle file);

    [LibraryImport(Libc, EntryPoint = "preadv2", SetLastError = true)]
    public static unsafe partial nint ReadVectorAt(SafeFileHandle file, IoVector* vectors, int count, long offset, int flags);

    [LibraryImport(Libc, EntryPoint = "pwrite", SetLastError = true)]
    public static partial nint WriteAt(SafeFileHandle file, ReadOnlySpan<byte> data, nint count, long offset);

    [LibraryImport(Libc, EntryPoint = "posix_fallocate")]
    public static partial int Allocate(SafeFileHandle file, long offset, long length);

    [LibraryImport(Libc, EntryPoint = "posix_fadvise")]
    public static partial int Advise(SafeFileHandle file, long offset, long length, int advice);

    [LibraryImport(Libc, EntryPoint = "ioctl")]
    public static partial int Control(SafeFileHandle file, nuint request, ref long argument);

    [LibraryImport(Libc, EntryPoint = "flock", SetLastError = true)]
    public static partial int Lock(SafeFileHandle file, int operation);

    [LibraryImport(Libc, EntryPoint = "rename", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    public static partial int Rename(string from, string to);
}

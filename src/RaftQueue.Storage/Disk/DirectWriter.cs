using System.Runtime.InteropServices;
using System.Runtime.Versioning;
using Microsoft.Win32.SafeHandles;
using RaftQueue.Primitives;

namespace RaftQueue.Storage;

/// <summary>
/// Writes to an open file through a second descriptor with O_DIRECT. A sync of the first descriptor covers these writes, because
/// it flushes the file's metadata and the disk's cache. Not thread-safe.
/// </summary>
[SupportedOSPlatform("linux")]
internal sealed class DirectWriter(string path, SafeFileHandle file) : IDisposable
{
    private const int BufferBytes = 1024 * 1024;

    [ThreadStatic]
    private static Memory<byte> _buffer;

    private SafeFileHandle? _handle;
    private bool _isUnsupported;

    /// <summary>
    /// Returns false if the file system rejects direct I/O. Some blocks may have been written, and the caller must write all of
    /// them through the page cache.
    /// </summary>
    public bool TryWrite(long offset, IReadOnlyList<ReadOnlyMemory<byte>> parts)
    {
        _isUnsupported = _isUnsupported || (_handle ??= TryOpen()) is null || !TryWriteParts(offset, parts);
        return !_isUnsupported;
    }

    public void Dispose() => _handle?.Dispose();

    /// <summary>Direct I/O also requires aligned memory, so the data is copied to a buffer of the calling thread.</summary>
    private static Span<byte> AlignedBuffer()
    {
        if (_buffer.IsEmpty)
            _buffer = AlignedMemory.Allocate(BufferBytes);
        return _buffer.Span;
    }

    /// <summary>
    /// Reopens the descriptor instead of the path, which may name another file by now. Any failure merely selects the page cache,
    /// whose write or sync reports a broken disk.
    /// </summary>
    private SafeFileHandle? TryOpen()
    {
        if (LinuxCalls.OpenDirect is not { } direct)
            return null;
        ObjectDisposedException.ThrowIf(file.IsClosed, file);
        int flags = LinuxCalls.OpenReadWrite | LinuxCalls.OpenCloseOnExec | direct;
        int descriptor = LinuxCalls.Open($"/proc/self/fd/{file.DangerousGetHandle()}", flags, mode: 0);
        return descriptor < 0 ? null : new SafeFileHandle(descriptor, ownsHandle: true);
    }

    private bool TryWriteParts(long offset, IReadOnlyList<ReadOnlyMemory<byte>> parts)
    {
        if (parts is [var only] && AlignedMemory.Zeros.Span.Overlaps(only.Span))
            return TryWriteBlocks(offset, AlignedMemory.Zeros.Span[..only.Length]);
        Span<byte> buffer = AlignedBuffer();
        int filled = 0;
        for (int part = 0; part < parts.Count; part++)
        {
            for (ReadOnlySpan<byte> rest = parts[part].Span; !rest.IsEmpty; )
            {
                int count = Math.Min(rest.Length, buffer.Length - filled);
                rest[..count].CopyTo(buffer[filled..]);
                rest = rest[count..];
                filled += count;
                if (filled < buffer.Length)
                    continue;
                if (!TryWriteBlocks(offset, buffer))
                    return false;
                offset += filled;
                filled = 0;
            }
        }

        return TryWriteBlocks(offset, buffer[..filled]);
    }

    private bool TryWriteBlocks(long offset, ReadOnlySpan<byte> blocks)
    {
        Invariant.That(
            offset % IDiskFile.DirectBlockBytes == 0 && blocks.Length % IDiskFile.DirectBlockBytes == 0,
            "a direct write consists of whole blocks"
        );
        while (!blocks.IsEmpty)
        {
            int written = (int)LinuxCalls.WriteAt(_handle!, blocks, blocks.Length, offset);
            if (written >= 0)
            {
                blocks = blocks[written..];
                offset += written;
                continue;
            }

            // A file system with larger blocks accepts O_DIRECT when the file is opened, and rejects the write.
            int errno = Marshal.GetLastPInvokeError();
            if (errno is LinuxCalls.InvalidArgument or LinuxCalls.NotSupported)
                return false;
            if (errno != LinuxCalls.Interrupted)
                throw new DiskException("pwrite", path, errno);
        }

        return true;
    }
}

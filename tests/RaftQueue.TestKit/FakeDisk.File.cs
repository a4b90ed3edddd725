using System.Buffers;
using RaftQueue.Primitives;

namespace RaftQueue.TestKit;

public sealed partial class FakeDisk
{
    private sealed class FakeFile(FakeDisk disk, string path, FakeInode inode, int generation) : IDiskFile
    {
        public long Length
        {
            get
            {
                lock (disk._gate)
                {
                    return inode.Length;
                }
            }
        }

        public int ReadAt(long offset, Span<byte> buffer)
        {
            lock (disk._gate)
            {
                CheckAlive();
                if (!disk.IsBeingInspected)
                    disk.ThrowPlanned(DiskOperation.Read, ++disk._counts[(int)DiskOperation.Read], path, null);
                disk.OnRead?.Invoke();
                return inode.Read(offset, buffer);
            }
        }

        /// <summary>
        /// Simulates a non-blocking read from the OS page cache: every second call succeeds, even if the device is broken. All
        /// calls fail if <see cref="HasNothingInMemory"/> is set.
        /// </summary>
        public bool TryReadNow(long offset, Span<byte> buffer)
        {
            lock (disk._gate)
            {
                CheckAlive();
                bool isInMemory = !disk.HasNothingInMemory && ++disk._readsNow % 2 == 0;
                return isInMemory && inode.Read(offset, buffer) == buffer.Length;
            }
        }

        public void WriteAt(long offset, ReadOnlySpan<byte> data) => Write(offset, data, isDirect: false);

        public void WriteGatherAt(long offset, IReadOnlyList<ReadOnlyMemory<byte>> parts) =>
            Gather(offset, parts, isDirect: false);

        /// <summary>The data reaches only the device's cache, so a power loss treats it like any other unsynced write.</summary>
        public void WriteDirectAt(long offset, IReadOnlyList<ReadOnlyMemory<byte>> parts)
        {
            Invariant.That(
                offset % IDiskFile.DirectBlockBytes == 0 && parts.Sum(part => part.Length) % IDiskFile.DirectBlockBytes == 0,
                "a direct write consists of whole blocks"
            );
            Gather(offset, parts, isDirect: true);
        }

        private void Write(long offset, ReadOnlySpan<byte> data, bool isDirect)
        {
            lock (disk._gate)
            {
                CheckAlive();
                disk.OnWrite?.Invoke(path, offset);
                BeginWrite(offset, data, isDirect);
                disk.DirectWrites += isDirect ? 1 : 0;
                inode.Write(offset, data);
            }
        }

        private void Gather(long offset, IReadOnlyList<ReadOnlyMemory<byte>> parts, bool isDirect)
        {
            byte[] all = ArrayPool<byte>.Shared.Rent(parts.Sum(part => part.Length));
            try
            {
                int at = 0;
                foreach (ReadOnlyMemory<byte> part in parts)
                {
                    part.Span.CopyTo(all.AsSpan(at));
                    at += part.Length;
                }

                Write(offset, all.AsSpan(0, at), isDirect);
            }
            finally
            {
                ArrayPool<byte>.Shared.Return(all);
            }
        }

        public void DataSync()
        {
            disk.BeforeSync?.Invoke();
            lock (disk._gate)
            {
                CheckAlive();
                disk.Begin(DiskOperation.DataSync, path, inode);
                inode.Sync();
            }
        }

        public void Allocate(long length)
        {
            lock (disk._gate)
            {
                CheckAlive();
                disk.Begin(DiskOperation.Allocate, path);
                CheckSpace(length);
                inode.Extend(length);
                inode.Sync();
            }
        }

        public void SetLength(long length)
        {
            lock (disk._gate)
            {
                CheckAlive();
                disk.Begin(DiskOperation.SetLength, path);
                inode.SetLength(length);
            }
        }

        public void Advise(DiskAdvice advice, long offset, long length)
        {
            // The fake disk has no page cache to advise.
        }

        public void Dispose()
        {
            // There is nothing to release, because the disk owns the content.
        }

        private void BeginWrite(long offset, ReadOnlySpan<byte> data, bool isDirect)
        {
            try
            {
                disk.Begin(DiskOperation.Write, path);
            }
            catch (Exception failure) when (isDirect && (failure is DiskException || disk.Operations == disk.CrashAtOperation))
            {
                // A device writes sectors in any order, so a later one can be present although an earlier one is missing.
                long percent = disk._random.NextBelow(101);
                for (int at = 0; at < data.Length; at += FakeInode.SectorBytes)
                {
                    if (disk._random.NextBelow(100) < percent)
                        inode.Write(offset + at, data.Slice(at, FakeInode.SectorBytes));
                }

                throw;
            }
            catch (SimulatedCrashException) when (disk.Operations == disk.CrashAtOperation)
            {
                // A process can die in the middle of a write, so any prefix of the data may have been written.
                inode.Write(offset, data[..(int)disk._random.NextBelow(data.Length + 1)]);
                throw;
            }

            disk.Digest += SplitMix64.Mix(((ulong)offset << 32) ^ Crc32C.Compute(data));
            CheckSpace(offset + data.Length);
        }

        private void CheckSpace(long length)
        {
            if (disk.CapacityBytes is not { } capacity || length <= inode.AllocatedBytes)
                return;
            if (disk.SumOfFiles() + length - inode.AllocatedBytes > capacity)
                throw new DiskException("write", path, NoSpace);
        }

        private void CheckAlive()
        {
            if (generation != disk._generation)
                throw new SimulatedCrashException($"{path} was opened by a process that died");
        }
    }
}

using System.Diagnostics.CodeAnalysis;
using RaftQueue.Primitives;

namespace RaftQueue.TestKit;

/// <summary>
/// An in-memory disk that tracks which data is synced. Every modifying call is a numbered operation at which a crash or an error
/// can be injected. The class is thread-safe (one lock), and deterministic for a given seed if used from one thread.
/// </summary>
public sealed partial class FakeDisk(ulong seed = 1) : IDisk
{
    private const int InputOutputError = 5;
    private const int NoEntry = 2;
    private const int NoSpace = 28;

    private readonly Lock _gate = new();
    private readonly SplitMix64 _random = new(seed);
    private readonly SortedDictionary<string, FakeDirectory> _directories = new(StringComparer.Ordinal);
    private readonly long[] _counts = new long[Enum.GetValues<DiskOperation>().Length];
    private readonly List<PlannedError> _errors = [];
    private readonly List<FakeInode> _inodes = [];
    private int _generation;
    private int _readsNow;
    private bool _crashed;

    /// <summary>Gets the number of modifying operations since the disk was created. Reads are not counted.</summary>
    public long Operations { get; private set; }

    /// <summary>Gets a hash of every operation's file, offset and data. Identical runs have equal digests.</summary>
    public ulong Digest { get; private set; }

    /// <summary>
    /// Gets or sets the number of the operation that throws <see cref="SimulatedCrashException"/>, counted from 1 as in
    /// <see cref="Operations"/>. A write may be partially applied first.
    /// </summary>
    public long? CrashAtOperation { get; set; }

    /// <summary>
    /// Gets or sets whether the test itself is inspecting the disk. While this is set, reads do not trigger errors planned with
    /// <c>FailNext</c>, so those errors remain for the code under test.
    /// </summary>
    public bool IsBeingInspected { get; set; }

    /// <summary>Gets or sets whether all non-blocking reads fail, as with a cold page cache.</summary>
    public bool HasNothingInMemory { get; set; }

    /// <summary>
    /// Gets or sets which operations fail with EIO. The failure persists until this is reset to <see cref="BrokenParts.None"/>.
    /// </summary>
    public BrokenParts Broken { get; set; }

    /// <summary>Gets the number of operations that failed because of an injected error or a broken device.</summary>
    public long Errors { get; private set; }

    /// <summary>Gets the number of writes that bypassed the page cache.</summary>
    public long DirectWrites { get; private set; }

    /// <summary>Gets the number of failed reads.</summary>
    public long ReadErrors { get; private set; }

    /// <summary>Gets the number of failed file and directory syncs. The affected data may never become durable.</summary>
    public long SyncErrors { get; private set; }

    /// <summary>Gets or sets the maximum total size of all files in bytes, or null for no limit.</summary>
    public long? CapacityBytes { get; set; }

    /// <summary>
    /// Gets or sets a callback that receives the kind and path before every operation. Used for tracing and simulated delays.
    /// </summary>
    public Action<DiskOperation, string>? OnOperation { get; set; }

    /// <summary>Gets or sets a callback that receives the path and offset before every write.</summary>
    public Action<string, long>? OnWrite { get; set; }

    /// <summary>Called before each blocking read.</summary>
    public Action? OnRead { get; set; }

    /// <summary>Gets or sets a callback that runs before each sync of a file, without a lock, so it may block.</summary>
    public Action? BeforeSync { get; set; }

    public long CountOf(DiskOperation kind) => Volatile.Read(ref _counts[(int)kind]);

    /// <summary>
    /// Makes the <paramref name="nth"/> future operation of this kind fail with <paramref name="errno"/>. The next operation is
    /// number 1.
    /// </summary>
    public void FailNext(DiskOperation kind, int nth = 1, int errno = InputOutputError)
    {
        lock (_gate)
        {
            _errors.Add(new PlannedError(kind, CountOf(kind) + nth, errno));
        }
    }

    /// <summary>
    /// Simulates a crash, after which all open handles throw. For <see cref="CrashMode.PowerLoss"/>, the given generator (by
    /// default the disk's own) decides the fate of each unsynced sector and directory operation. The disk can be used again
    /// immediately.
    /// </summary>
    public void Crash(CrashMode mode, SplitMix64? random = null)
    {
        lock (_gate)
        {
            _generation++;
            _crashed = false;
            CrashAtOperation = null;
            _errors.Clear();
            if (mode == CrashMode.ProcessDeath)
                return;
            random ??= _random;
            foreach (FakeDirectory directory in _directories.Values)
            {
                // Process directories first, because a file whose creation is lost loses its sectors too.
                directory.LosePower(random);
            }

            var seen = new HashSet<FakeInode>();
            foreach (FakeInode inode in _directories.Values.SelectMany(directory => directory.Names.Values))
            {
                if (seen.Add(inode))
                    inode.LosePower(random);
            }
        }
    }

    /// <summary>
    /// Corrupts a file by flipping one bit, both on the medium and for readers. This does not count as an operation.
    /// </summary>
    public void FlipBit(string path, long offset, int bit)
    {
        lock (_gate)
        {
            Find(path).FlipBit(offset, bit);
        }
    }

    /// <summary>Simulates a misdirected write by copying a block within a file, both on the medium and for readers.</summary>
    public void CopyBlock(string path, long from, long to, int length) => CopyBlock(path, from, path, to, length);

    /// <summary>Simulates a misdirected write by copying a block from one file to another.</summary>
    public void CopyBlock(string source, long from, string path, long to, int length)
    {
        lock (_gate)
        {
            byte[] block = new byte[length];
            Find(source).Read(from, block);
            Find(path).Corrupt(to, block);
        }
    }

    /// <summary>
    /// Simulates a lost write to previously blank space by zeroing a range, both on the medium and for readers.
    /// </summary>
    public void Blank(string path, long offset, int length)
    {
        lock (_gate)
        {
            Find(path).Corrupt(offset, new byte[length]);
        }
    }

    /// <summary>Simulates a lost write by reverting a range to its content before the last synced write.</summary>
    public void MakeStale(string path, long offset, int length)
    {
        lock (_gate)
        {
            Find(path).MakeStale(offset, length);
        }
    }

    /// <summary>Returns the paths of the files that contain corruption that has not been overwritten.</summary>
    public IReadOnlyList<string> CorruptedFiles()
    {
        lock (_gate)
        {
            return
            [
                .. _directories.SelectMany(directory =>
                    directory
                        .Value.Names.Where(file => file.Value.IsCorrupted)
                        .Select(file => Path.Combine(directory.Key, file.Key))
                ),
            ];
        }
    }

    /// <summary>
    /// Returns whether these bytes and the file's name would survive a power loss unchanged. Corruption is ignored.
    /// </summary>
    public bool IsDurable(string path, long offset, int length)
    {
        lock (_gate)
        {
            return TryFind(path, out FakeInode? inode)
                && inode.IsDurable(offset, length)
                && DirectoryOf(path).IsDurable(Path.GetFileName(path), inode);
        }
    }

    /// <summary>
    /// Returns the numbers of the file's 4 KiB pages that are not fully durable. The set is empty if the file does not exist.
    /// </summary>
    public IReadOnlySet<long> UnsyncedPages(string path)
    {
        lock (_gate)
        {
            return TryFind(path, out FakeInode? inode) ? inode.UnsyncedPages().ToHashSet() : [];
        }
    }

    /// <summary>
    /// Returns up to <paramref name="length"/> durable bytes from the start of a file, or an empty array if the file does not
    /// exist.
    /// </summary>
    public byte[] ReadMedium(string path, int length)
    {
        lock (_gate)
        {
            return TryFind(path, out FakeInode? inode) ? inode.ReadMedium(length) : [];
        }
    }

    /// <summary>Returns the size of a file in bytes, or null if it does not exist.</summary>
    public long? LengthOf(string path)
    {
        lock (_gate)
        {
            return TryFind(path, out FakeInode? inode) ? inode.Length : null;
        }
    }

    /// <summary>
    /// Returns the size of a file without its trailing zeros, which shows how much of a preallocated log segment has been
    /// written.
    /// </summary>
    public long UsedLengthOf(string path)
    {
        lock (_gate)
        {
            return Find(path).UsedLength();
        }
    }

    /// <summary>Gets the total size of all files in bytes.</summary>
    public long UsedBytes
    {
        get
        {
            lock (_gate)
            {
                return SumOfFiles();
            }
        }
    }

    /// <summary>Cancels the injected errors that have not occurred yet.</summary>
    public void ClearPlannedErrors()
    {
        lock (_gate)
        {
            _errors.Clear();
        }
    }

    /// <summary>Returns the entire content of a file as a reader sees it.</summary>
    public byte[] ReadAll(string path)
    {
        lock (_gate)
        {
            FakeInode inode = Find(path);
            byte[] content = new byte[inode.Length];
            inode.Read(0, content);
            return content;
        }
    }

    public IDiskFile Open(string path, bool create)
    {
        lock (_gate)
        {
            if (!TryFind(path, out FakeInode? inode))
            {
                if (!create)
                    throw new DiskException("open", path, NoEntry);
                Begin(DiskOperation.Create, path);
                inode = new FakeInode();
                _inodes.Add(inode);
                DirectoryOf(path).Bind(Path.GetFileName(path), inode);
            }

            return new FakeFile(this, path, inode, _generation);
        }
    }

    public bool FileExists(string path)
    {
        lock (_gate)
        {
            return TryFind(path, out _);
        }
    }

    public IReadOnlyList<string> ListFiles(string directory)
    {
        lock (_gate)
        {
            return _directories.TryGetValue(Key(directory), out FakeDirectory? held) ? [.. held.Names.Keys] : [];
        }
    }

    public void CreateDirectory(string path)
    {
        lock (_gate)
        {
            if (_directories.ContainsKey(Key(path)))
                return;
            Begin(DiskOperation.CreateDirectory, path);

            // A new directory is durable immediately, because IDisk requires this method to sync each parent directory.
            for (string? at = Key(path); !string.IsNullOrEmpty(at); at = Path.GetDirectoryName(at))
            {
                _directories.TryAdd(at, new FakeDirectory());
            }
        }
    }

    public void Rename(string from, string to)
    {
        lock (_gate)
        {
            Find(from);
            Begin(DiskOperation.Rename, from);
            FakeDirectory directory = DirectoryOf(from);
            Invariant.That(ReferenceEquals(directory, DirectoryOf(to)), "a rename stays in its directory");
            directory.Rename(Path.GetFileName(from), Path.GetFileName(to));
        }
    }

    public void Delete(string path)
    {
        lock (_gate)
        {
            if (!TryFind(path, out _))
                return;
            Begin(DiskOperation.Delete, path);
            DirectoryOf(path).Unbind(Path.GetFileName(path));
        }
    }

    public void SyncDirectory(string path)
    {
        lock (_gate)
        {
            Begin(DiskOperation.SyncDirectory, path);
            if (_directories.TryGetValue(Key(path), out FakeDirectory? held))
                held.Sync();
        }
    }

    public long FreeBytes(string path)
    {
        lock (_gate)
        {
            return CapacityBytes is { } capacity ? Math.Max(0, capacity - SumOfFiles()) : long.MaxValue / 2;
        }
    }

    /// <summary>
    /// Returns the disk's memory to the pool for reuse. The disk must not be used afterwards, but its counters remain valid.
    /// </summary>
    public void Release()
    {
        lock (_gate)
        {
            _generation++;
            foreach (FakeInode inode in _inodes)
                inode.Release();
            _inodes.Clear();
            _directories.Clear();
        }
    }

    private static string Key(string directory) => Path.TrimEndingDirectorySeparator(directory);

    private long SumOfFiles() =>
        _directories.Values.SelectMany(directory => directory.Names.Values).Sum(inode => inode.AllocatedBytes);

    private FakeDirectory DirectoryOf(string path) =>
        _directories.TryGetValue(Key(Path.GetDirectoryName(path) ?? ""), out FakeDirectory? held)
            ? held
            : throw new DiskException("open", path, NoEntry);

    private bool TryFind(string path, [NotNullWhen(true)] out FakeInode? inode)
    {
        inode = null;
        return _directories.TryGetValue(Key(Path.GetDirectoryName(path) ?? ""), out FakeDirectory? held)
            && held.Names.TryGetValue(Path.GetFileName(path), out inode);
    }

    private FakeInode Find(string path) =>
        TryFind(path, out FakeInode? inode) ? inode : throw new DiskException("open", path, NoEntry);

    /// <summary>Counts an operation and throws any fault injected for it. The caller must hold the lock.</summary>
    private void Begin(DiskOperation kind, string path, FakeInode? syncing = null)
    {
        if (_crashed)
            throw new SimulatedCrashException($"the process died before this {kind} of {path}");
        OnOperation?.Invoke(kind, path);
        Operations++;
        Digest = SplitMix64.Mix(Digest ^ ((ulong)kind << 56) ^ HashOf(path));
        long number = ++_counts[(int)kind];
        if (Operations == CrashAtOperation)
        {
            _crashed = true;
            throw new SimulatedCrashException($"operation {Operations}: {kind} of {path}");
        }

        ThrowPlanned(kind, number, path, syncing);
    }

    private void ThrowPlanned(DiskOperation kind, long number, string path, FakeInode? syncing)
    {
        if (Broken == BrokenParts.All || (Broken == BrokenParts.Writes && kind != DiskOperation.Read))
            Fail(kind, path, InputOutputError, syncing);
        if (_errors.Count == 0)
            return;
        int planned = _errors.FindIndex(error => error.Kind == kind && error.Number == number);
        if (planned < 0)
            return;
        int errno = _errors[planned].Errno;
        _errors.RemoveAt(planned);
        Fail(kind, path, errno, syncing);
    }

    [DoesNotReturn]
    private void Fail(DiskOperation kind, string path, int errno, FakeInode? syncing)
    {
        Errors++;
        if (kind == DiskOperation.Read)
            ReadErrors++;
        if (kind is DiskOperation.DataSync or DiskOperation.SyncDirectory)
            SyncErrors++;
        syncing?.FailSync();
        throw new DiskException(kind.ToString(), path, errno);
    }

    private static ulong HashOf(string path)
    {
        ulong hash = 14695981039346656037;
        foreach (char character in path)
            hash = (hash ^ character) * 1099511628211;
        return hash;
    }

    private sealed record PlannedError(DiskOperation Kind, long Number, int Errno);
}

using RaftQueue.Jobs.Structures;
using RaftQueue.Pages;
using RaftQueue.Primitives;

namespace RaftQueue.Jobs.State;

/// <summary>
/// The queues of the shard, indexed by name and by page. The set of queues and their order depend only on the pages. A queue's
/// own page and its settings are each read on first use.
/// </summary>
/// <param name="directory">
/// One record per queue: its page number (4 bytes, whose highest bit is set if enqueues wait when the queue is full), the length
/// of its name (1 byte) and the zero-padded name. A deleted queue has no name.
/// </param>
/// <param name="blobs">Stores the queues' settings.</param>
/// <param name="quotas">Counts the queues and their settings.</param>
internal sealed class QueueTable(PageStore pages, RecordSlab directory, BlobStore blobs, Quotas quotas)
{
    public const int DirectoryRecordSize = NameField + QueueName.MaxLength;

    /// <summary>
    /// The managed memory that a queue uses for objects and index entries, excluding its page and name. A test measures this
    /// value.
    /// </summary>
    internal const int BytesPerQueue = 1_184;

    private const uint WaitsWhenFullBit = 1u << 31;
    private const int LengthField = sizeof(uint);
    private const int NameField = LengthField + 1;
    private const long MaxParsedBytes = 1 << 20;

    private static ReadOnlySpan<byte> EmptyMap => [0x80];

    private readonly Dictionary<byte[], QueueState> _byName = new(new NameComparer());
    private readonly Lock _namesGate = new(); // held while _byName is changed, or read by another thread
    private readonly Dictionary<uint, QueueState> _byPage = [];
    private readonly List<QueueState> _sorted = [];
    private readonly List<QueueState> _dirty = [];
    private readonly Queue<(QueueState Queue, int Bytes)> _parsed = new(); // queues whose settings are cached, oldest first
    private long _parsedBytes;
    private long _bytes; // memory used by all queues, excluding their settings

    // The names of the queues whose enqueues wait when full, or null if there are none. Copy-on-write, because other threads read
    // it.
    private volatile HashSet<byte[]>? _waitingWhenFull;

    public int Count => _sorted.Count;

    /// <summary>Called with the name of each queue that is created.</summary>
    public Action<byte[]>? Created { get; set; }

    /// <summary>Gets the queue at an index in the ordinal order of the names.</summary>
    public QueueState this[int index] => Loaded(_sorted[index]);

    /// <summary>Returns the name of the queue at an index without reading the queue's page.</summary>
    public byte[] NameAt(int index) => _sorted[index].Name;

    /// <summary>Returns whether a queue has this name. Safe to call from any thread.</summary>
    public bool Exists(ReadOnlySpan<byte> name)
    {
        lock (_namesGate)
            return _byName.GetAlternateLookup<ReadOnlySpan<byte>>().ContainsKey(name);
    }

    /// <summary>Reads the names of all queues.</summary>
    public void Open()
    {
        for (long slot = directory.NextAllocated(0); slot != 0; slot = directory.NextAllocated(slot))
        {
            using RecordHandle record = directory.Pin(slot, PageIntent.Read);
            byte[] name = record.Bytes.Slice(NameField, record.Bytes[LengthField]).ToArray();
            uint page = record.Bytes.GetUInt32(0);
            QueueState queue = Index(new PageNumber(page & ~WaitsWhenFullBit), name, slot);
            if (!queue.IsDeleted)
                _sorted.Add(queue);
            if (page >= WaitsWhenFullBit)
                SetWaitsWhenFull(name, true);
        }

        _sorted.Sort((one, other) => one.Name.AsSpan().SequenceCompareTo(other.Name));
    }

    public QueueState? Find(ReadOnlySpan<byte> name) =>
        _byName.GetAlternateLookup<ReadOnlySpan<byte>>().TryGetValue(name, out QueueState? queue) ? Loaded(queue) : null;

    /// <summary>
    /// Returns whether the queue is configured to let enqueues wait when it is full. Safe to call from any thread.
    /// </summary>
    public bool WaitsWhenFull(ReadOnlySpan<byte> name) =>
        _waitingWhenFull?.GetAlternateLookup<ReadOnlySpan<byte>>().Contains(name) == true;

    public QueueState At(uint page) => Loaded(_byPage[page]);

    /// <summary>The queue in a slot of the directory, deleted or not; null if the slot is free.</summary>
    public QueueState? InDirectorySlot(long slot)
    {
        if (!directory.TryPin(slot, PageIntent.Read, out RecordHandle record))
            return null;
        uint page = record.Bytes.GetUInt32(0) & ~WaitsWhenFullBit;
        record.Dispose();
        return At(page);
    }

    /// <summary>
    /// Returns the next occupied slot after <c>after</c> in the table that lists all queues, or 0 if there is none.
    /// </summary>
    public long NextDirectorySlot(long after) => directory.NextAllocated(after);

    /// <summary>Creates an empty queue under an unused name.</summary>
    public QueueState Create(ReadOnlySpan<byte> name)
    {
        PageNumber page = pages.Allocate();
        long slot = directory.Allocate();
        using (RecordHandle record = directory.Pin(slot, PageIntent.Write))
        {
            record.Bytes.SetUInt32(0, page.Value);
            record.Bytes[LengthField] = (byte)name.Length;
            name.CopyTo(record.Bytes[NameField..]);
        }

        QueueState queue = Index(page, name.ToArray(), slot);
        _sorted.Insert(IndexAfter(name), queue);
        MarkDirty(queue);
        quotas.Count(queue.Name, new QuotaUsage(Queues: 1, Bytes: 0));
        Created?.Invoke(queue.Name);
        return Loaded(queue);
    }

    /// <summary>
    /// Marks the queue as deleted, which frees its name for reuse. The queue itself is removed once it is empty.
    /// </summary>
    public void MarkDeleted(QueueState queue)
    {
        using (RecordHandle record = directory.Pin(queue.DirectorySlot, PageIntent.Write))
            record.Bytes[LengthField..].Clear();
        RemoveName(queue);
        queue.ClearName();
        MarkDirty(queue);
    }

    public void MarkDirty(QueueState queue)
    {
        if (queue.Dirty)
            return;
        queue.Dirty = true;
        _dirty.Add(queue);
    }

    /// <summary>Evicts cached settings that exceed the memory budget. Must be called between commands.</summary>
    public void TrimSettings()
    {
        while (_parsedBytes > MaxParsedBytes)
        {
            (QueueState oldest, int bytes) = _parsed.Dequeue();
            oldest.EvictSettings();
            _parsedBytes -= bytes;
        }
    }

    /// <summary>Removes the queues that have changed since the last flush and satisfy <paramref name="isRemovable"/>.</summary>
    public void RemoveWhere(Predicate<QueueState> isRemovable)
    {
        for (int i = _dirty.Count - 1; i >= 0; i--)
        {
            if (!isRemovable(_dirty[i]))
                continue;
            Remove(_dirty[i]);
            _dirty.RemoveAt(i);
        }
    }

    public void Flush()
    {
        foreach (QueueState queue in _dirty)
        {
            queue.Save();
            queue.Dirty = false;
        }

        _dirty.Clear();
    }

    /// <summary>
    /// Replaces the settings with an encoded map that <see cref="QueueSettings.TryParse"/> has accepted. An empty span clears
    /// them.
    /// </summary>
    public void SetSettings(QueueState queue, ReadOnlySpan<byte> map)
    {
        BlobRef before = queue.Record.Settings;
        if (!before.IsNone)
            blobs.Free(before);
        queue.Record.Settings = map.IsEmpty || map.SequenceEqual(EmptyMap) ? BlobRef.None : blobs.Write(map);
        quotas.Count(queue.Name, new QuotaUsage(0, queue.Record.Settings.Length - before.Length));
        queue.EvictSettings();
        MarkDirty(queue);
        bool waitsWhenFull = queue.Settings.WaitsWhenFull;
        if (waitsWhenFull == WaitsWhenFull(queue.Name))
            return;
        using (RecordHandle record = directory.Pin(queue.DirectorySlot, PageIntent.Write))
            record.Bytes.SetUInt32(0, queue.Page.Value | (waitsWhenFull ? WaitsWhenFullBit : 0));
        SetWaitsWhenFull(queue.Name, waitsWhenFull);
    }

    /// <summary>Returns the encoded settings map, or an empty array if nothing is set.</summary>
    public byte[] ReadSettings(QueueState queue)
    {
        if (queue.Record.Settings.IsNone)
            return [];
        byte[] map = new byte[blobs.Length(queue.Record.Settings)];
        blobs.Read(queue.Record.Settings, map);
        return map;
    }

    /// <summary>Returns the index of the first name that sorts after <paramref name="name"/> in ordinal order.</summary>
    public int IndexAfter(ReadOnlySpan<byte> name)
    {
        int low = 0;
        int high = _sorted.Count;
        while (low < high)
        {
            int middle = (low + high) >>> 1;
            if (name.SequenceCompareTo(_sorted[middle].Name) < 0)
                high = middle;
            else
                low = middle + 1;
        }

        return low;
    }

    /// <summary>
    /// Parses the settings that <see cref="QueueState.Settings"/> caches, and counts them toward the memory budget.
    /// </summary>
    public QueueSettings ParseSettings(QueueState queue)
    {
        if (queue.Record.Settings.IsNone)
            return QueueSettings.None;
        byte[] map = ReadSettings(queue);
        Invariant.That(QueueSettings.TryParse(map, out QueueSettings settings), "stored queue settings can be parsed");
        _parsed.Enqueue((queue, settings.MemoryBytes));
        _parsedBytes += settings.MemoryBytes;
        return settings;
    }

    public void ReportBacklogs(EntryContext entry)
    {
        foreach (QueueState queue in _dirty)
            entry.ReportBacklog(queue, queue.Backlog);
    }

    private void SetWaitsWhenFull(byte[] name, bool waitsWhenFull)
    {
        HashSet<byte[]> names = new(_waitingWhenFull ?? [], new NameComparer());
        if (waitsWhenFull)
            names.Add(name);
        else
            names.Remove(name);
        _waitingWhenFull = names.Count > 0 ? names : null;
    }

    private static QueueState Loaded(QueueState queue)
    {
        queue.Load();
        return queue;
    }

    private QueueState Index(PageNumber page, byte[] name, long directorySlot)
    {
        var queue = new QueueState(this, pages, page, name) { DirectorySlot = directorySlot };
        if (!queue.IsDeleted)
        {
            lock (_namesGate)
                _byName.Add(name, queue);
        }

        _byPage.Add(page.Value, queue);
        CountBytes(BytesPerQueue + name.Length);
        return queue;
    }

    private void CountBytes(int bytes) => pages.ExternalBytes = _bytes += bytes;

    private void Remove(QueueState queue)
    {
        Invariant.That(queue.Record.Settings.IsNone, "a queue with settings is never removed");
        Invariant.That(queue.Record.JobBytes == 0, "a queue without jobs counts no bytes for them");
        directory.Free(queue.DirectorySlot);
        if (!queue.IsDeleted)
            RemoveName(queue);
        _byPage.Remove(queue.Page.Value);
        CountBytes(-BytesPerQueue);
        pages.Free(queue.Page);
    }

    private void RemoveName(QueueState queue)
    {
        _sorted.RemoveAt(IndexAfter(queue.Name) - 1);
        lock (_namesGate)
            _byName.Remove(queue.Name);
        quotas.Count(queue.Name, new QuotaUsage(-1, -queue.Usage.Bytes), -queue.Record.HistoryBytes);
        CountBytes(-queue.Name.Length);
    }
}

using RaftQueue.Jobs.Structures;
using RaftQueue.Pages;
using RaftQueue.Primitives;

namespace RaftQueue.Jobs.State;

/// <summary>
/// All queues of the shard, by name and by page. Which queues exist and their order by name depend on the pages alone; a queue's
/// own page is read when the queue is first used, and its settings when they are.
/// </summary>
/// <param name="pages">Where the state lives.</param>
/// <param name="directory">
/// A record for each queue: the number of its page (4 bytes, of which the highest bit says that the queue lets enqueues wait for room), the length of
/// its name (1), the name and zeros. A deleted queue has no name.
/// </param>
/// <param name="blobs">For settings.</param>
internal sealed class QueueTable(PageStore pages, RecordSlab directory, BlobStore blobs)
{
    public const int DirectoryRecordSize = NameField + QueueName.MaxLength;

    /// <summary>What a queue takes of memory beside its page and its name, in objects and in the indexes here (measured by a test).</summary>
    internal const int BytesPerQueue = 1_056;

    private const uint LetsWaitBit = 1u << 31;
    private const int LengthField = sizeof(uint);
    private const int NameField = LengthField + 1;
    private const long MostParsedBytes = 1 << 20;

    private static ReadOnlySpan<byte> EmptyMap => [0x80];

    private readonly Dictionary<byte[], QueueState> _byName = new(new NameComparer());
    private readonly Dictionary<uint, QueueState> _byPage = [];
    private readonly List<QueueState> _sorted = [];
    private readonly List<QueueState> _dirty = [];
    private readonly Queue<(QueueState Queue, int Bytes)> _parsed = new(); // whose settings are in memory, oldest first
    private long _parsedBytes;
    private long _bytes; // of all queues, without their settings
    private volatile HashSet<byte[]>? _lettingWait; // replaced, never changed; null while it would be empty

    public int Count => _sorted.Count;

    /// <summary>The queue at a place in the ordinal order of the names.</summary>
    public QueueState this[int place] => Loaded(_sorted[place]);

    /// <summary>Reads the names of all queues.</summary>
    public void Open()
    {
        for (long slot = directory.NextAllocated(0); slot != 0; slot = directory.NextAllocated(slot))
        {
            using RecordHandle record = directory.Pin(slot, PageIntent.Read);
            byte[] name = record.Bytes.Slice(NameField, record.Bytes[LengthField]).ToArray();
            uint page = record.Bytes.GetUInt32(0);
            QueueState queue = Index(new PageNumber(page & ~LetsWaitBit), name, slot);
            if (!queue.IsDeleted) _sorted.Add(queue);
            if (page >= LetsWaitBit) NoteLetsWait(name, true);
        }

        _sorted.Sort((one, other) => one.Name.AsSpan().SequenceCompareTo(other.Name));
    }

    public QueueState? Find(ReadOnlySpan<byte> name) =>
        _byName.GetAlternateLookup<ReadOnlySpan<byte>>().TryGetValue(name, out QueueState? queue) ? Loaded(queue) : null;

    /// <summary>Whether the queue's settings say so. Any thread.</summary>
    public bool LetsWait(ReadOnlySpan<byte> name) => _lettingWait?.GetAlternateLookup<ReadOnlySpan<byte>>().Contains(name) == true;

    public QueueState At(uint page) => Loaded(_byPage[page]);

    /// <summary>The queue in a slot of the directory, deleted or not; null if the slot is free.</summary>
    public QueueState? InDirectorySlot(long slot)
    {
        if (!directory.TryPin(slot, PageIntent.Read, out RecordHandle record)) return null;
        uint page = record.Bytes.GetUInt32(0) & ~LetsWaitBit;
        record.Dispose();
        return At(page);
    }

    /// <summary>The next slot of the directory that holds a queue; 0 if there is none.</summary>
    public long NextDirectorySlot(long after) => directory.NextAllocated(after);

    /// <summary>A new queue with nothing in it; there is none of that name.</summary>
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
        return Loaded(queue);
    }

    /// <summary>The queue is deleted: nobody finds it by name, and another may take that. It is removed when it is over.</summary>
    public void ForgetName(QueueState queue)
    {
        using (RecordHandle record = directory.Pin(queue.DirectorySlot, PageIntent.Write)) record.Bytes[LengthField..].Clear();
        RemoveName(queue);
        queue.ForgetName();
        MarkDirty(queue);
    }

    public void MarkDirty(QueueState queue)
    {
        if (queue.Dirty) return;
        queue.Dirty = true;
        _dirty.Add(queue);
    }

    /// <summary>Between two commands: lets go of settings beyond their bound.</summary>
    public void TrimSettings()
    {
        while (_parsedBytes > MostParsedBytes)
        {
            (QueueState oldest, int bytes) = _parsed.Dequeue();
            oldest.ForgetSettings();
            _parsedBytes -= bytes;
        }
    }

    /// <summary>Removes the queues that changed and are <paramref name="over"/>.</summary>
    public void RemoveThose(Predicate<QueueState> over)
    {
        for (int i = _dirty.Count - 1; i >= 0; i--)
        {
            if (!over(_dirty[i])) continue;
            Remove(_dirty[i]);
            _dirty.RemoveAt(i);
        }
    }

    /// <summary>Writes what changed to the pages.</summary>
    public void Flush()
    {
        foreach (QueueState queue in _dirty)
        {
            queue.Save();
            queue.Dirty = false;
        }

        _dirty.Clear();
    }

    /// <summary>Replaces the settings by an encoded map that <see cref="QueueSettings.TryParse"/> took; empty for none.</summary>
    public void SetSettings(QueueState queue, ReadOnlySpan<byte> map)
    {
        if (!queue.Record.Settings.IsNone) blobs.Free(queue.Record.Settings);
        queue.Record.Settings = map.IsEmpty || map.SequenceEqual(EmptyMap) ? BlobRef.None : blobs.Write(map);
        queue.ForgetSettings();
        MarkDirty(queue);
        bool letsWait = queue.Settings.LetsWait;
        if (letsWait == LetsWait(queue.Name)) return;
        using (RecordHandle record = directory.Pin(queue.DirectorySlot, PageIntent.Write))
            record.Bytes.SetUInt32(0, queue.Page.Value | (letsWait ? LetsWaitBit : 0));
        NoteLetsWait(queue.Name, letsWait);
    }

    /// <summary>The encoded map, empty when nothing was ever set.</summary>
    public byte[] ReadSettings(QueueState queue)
    {
        if (queue.Record.Settings.IsNone) return [];
        byte[] map = new byte[blobs.Length(queue.Record.Settings)];
        blobs.Read(queue.Record.Settings, map);
        return map;
    }

    /// <summary>The place of the first name behind this one in the ordinal order of the names.</summary>
    public int IndexAfter(ReadOnlySpan<byte> name)
    {
        int low = 0;
        int high = _sorted.Count;
        while (low < high)
        {
            int middle = (low + high) >>> 1;
            if (name.SequenceCompareTo(_sorted[middle].Name) < 0) high = middle;
            else low = middle + 1;
        }

        return low;
    }

    /// <summary>For <see cref="QueueState.Settings"/>, which keeps them for a while.</summary>
    public QueueSettings ParseSettings(QueueState queue)
    {
        if (queue.Record.Settings.IsNone) return QueueSettings.None;
        byte[] map = ReadSettings(queue);
        Invariant.That(QueueSettings.TryParse(map, out QueueSettings settings), "stored settings can be read");
        _parsed.Enqueue((queue, settings.MemoryBytes));
        _parsedBytes += settings.MemoryBytes;
        return settings;
    }

    private void NoteLetsWait(byte[] name, bool letsWait)
    {
        HashSet<byte[]> names = new(_lettingWait ?? [], new NameComparer());
        if (letsWait) names.Add(name);
        else names.Remove(name);
        _lettingWait = names.Count > 0 ? names : null;
    }

    private static QueueState Loaded(QueueState queue)
    {
        queue.Load();
        return queue;
    }

    private QueueState Index(PageNumber page, byte[] name, long directorySlot)
    {
        var queue = new QueueState(this, pages, page, name) { DirectorySlot = directorySlot };
        if (!queue.IsDeleted) _byName.Add(name, queue);
        _byPage.Add(page.Value, queue);
        CountBytes(BytesPerQueue + name.Length);
        return queue;
    }

    private void CountBytes(int bytes) => pages.BesideBytes = _bytes += bytes;

    private void Remove(QueueState queue)
    {
        Invariant.That(queue.Record.Settings.IsNone, "a queue with settings stays");
        directory.Free(queue.DirectorySlot);
        if (!queue.IsDeleted) RemoveName(queue);
        _byPage.Remove(queue.Page.Value);
        CountBytes(-BytesPerQueue);
        pages.Free(queue.Page);
    }

    private void RemoveName(QueueState queue)
    {
        _sorted.RemoveAt(IndexAfter(queue.Name) - 1);
        _byName.Remove(queue.Name);
        CountBytes(-queue.Name.Length);
    }

    /// <summary>By content, so that a part of a command can be looked up.</summary>
    private sealed class NameComparer : IEqualityComparer<byte[]>, IAlternateEqualityComparer<ReadOnlySpan<byte>, byte[]>
    {
        public bool Equals(byte[]? one, byte[]? other) => one.AsSpan().SequenceEqual(other);

        public int GetHashCode(byte[] name) => GetHashCode(name.AsSpan());

        public bool Equals(ReadOnlySpan<byte> name, byte[] other) => name.SequenceEqual(other);

        public int GetHashCode(ReadOnlySpan<byte> name) => (int)StableHash.Hash64(name);

        public byte[] Create(ReadOnlySpan<byte> name) => name.ToArray();
    }
}

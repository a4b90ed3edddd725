using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using RaftQueue.Jobs.Structures;
using RaftQueue.MessagePack;
using RaftQueue.Pages;
using RaftQueue.Primitives;

namespace RaftQueue.Jobs.State;

/// <summary>
/// Stores the job records, the blobs that they reference and the linked lists that run through them. A slot maps to the record's
/// current location, so a job keeps its slot and id when its record moves to another page or changes its length.
/// </summary>
internal sealed class JobTable : IDisposable
{
    private const byte Nil = 0xc0; // the encoding of an absent rare field

    private static readonly byte[] EmptyRecord = new byte[JobRecord.RecordSize];

    private readonly JobLocations _locations;
    private readonly Func<bool> _isLarge; // Whether the state is so large that changes of locations are buffered.
    private readonly QueueBytes _bytes;
    private readonly ScratchBuffer _rare = new();
    private readonly ScratchBuffer _limits = new();
    private readonly ScratchBuffer _filteredRare = new();
    private readonly RunData _filteredRun;
    private readonly PooledBuffer _rareOut = new();
    private long _recordAccesses;

    public JobTable(PageStore pages, PageNumber root, int locationsHeader, BlobStore blobs, Func<bool> isLarge, QueueBytes bytes)
    {
        Invariant.That(BitConverter.IsLittleEndian, "the platform is little endian, like the records in pages");
        Invariant.That(Unsafe.SizeOf<JobRecord>() == JobRecord.RecordSize, "JobRecord has its declared size");
        _locations = new JobLocations(pages, root, locationsHeader);
        _isLarge = isLarge;
        _bytes = bytes;
        Blobs = blobs;
        Run = new RunData(blobs);
        _filteredRun = new RunData(blobs);
    }

    public void TrimBuffers()
    {
        _rare.Trim();
        _limits.Trim();
        _rareOut.Clear(ApplyOutput.MaxRetainedBytes);
        Run.Trim();
        _filteredRare.Trim();
        _filteredRun.Trim();
    }

    public void Dispose() => _rareOut.Dispose();

    public BlobStore Blobs { get; }

    /// <summary>
    /// A reusable object for reading and changing a job's attempt history, progress and result. It holds the data of whichever
    /// job was loaded into it last.
    /// </summary>
    public RunData Run { get; }

    public long Count => _locations.Count;

    /// <summary>The number of record reads and writes so far. Safe to read from any thread.</summary>
    public long RecordAccesses => Volatile.Read(ref _recordAccesses);

    /// <summary>
    /// Allocates a slot with an empty job record. <c>district</c> selects the group of pages in which the record is stored (see
    /// <see cref="DueTimeClustering"/>), and <c>isPacked</c> selects its form (see <see cref="PackedRecord"/>).
    /// </summary>
    public long Allocate(ushort slotTag, int district, bool isPacked) =>
        _locations.Allocate(slotTag, AllocateCell(district, isPacked ? PackedRecord.MinLength : JobRecord.RecordSize));

    /// <summary>
    /// Evaluates the filter conditions that need data outside the job record. It uses separate buffers, so earlier results of
    /// <see cref="Rare"/> and the contents of <see cref="Run"/> stay valid.
    /// </summary>
    public bool MatchesDetails(scoped in JobFilter filter, in JobRecord job)
    {
        // The run data is checked first, because that needs no further read for a job that was never leased.
        bool testsFailure = filter.TestsFailureTime && job.IsDeadOrRetrying;
        if (testsFailure || !filter.Worker.IsEmpty)
            _filteredRun.Load(job.Run);
        if (!filter.Worker.IsEmpty && !_filteredRun.LastWorker.SequenceEqual(filter.Worker))
            return false;
        if (!filter.MatchesFailure(testsFailure ? _filteredRun.FailedAt(job) : null))
            return false;
        return filter.Matches(ReadRare(job, _filteredRare));
    }

    public void Free(long slot, in JobRecord job)
    {
        FreeBlob(job.Payload);
        FreeBlob(job.Rare);
        _bytes.Add(job, -(QueueBytes.PerJob + job.Payload.Length + job.Rare.Length));
        FreeRun(job);
        Blobs.Free(LocationOf(slot));
        _locations.Free(slot);
    }

    /// <summary>
    /// Moves a job and its variable-length data to a district, a set of pages shared by jobs with similar due times (see
    /// <see cref="DueTimeClustering"/>), unless it is already there. <paramref name="isPacked"/> selects the form of its record
    /// (see <see cref="PackedRecord"/>). The caller must save the job.
    /// </summary>
    public void Move(long slot, ref JobRecord job, int district, bool isPacked)
    {
        BlobRef location = LocationOf(slot);
        if (Blobs.DistrictOf(location) == district && PackedRecord.IsPacked(location.Length) == isPacked)
            return;
        job.Payload = Blobs.Move(job.Payload, district);
        if (!job.Rare.IsNone)
            job.Rare = Blobs.Move(job.Rare, district);
        job.Run = Blobs.Move(job.Run, district);
        ReplaceCell(slot, location, district, isPacked ? PackedRecord.LengthOf(job) : JobRecord.RecordSize);
    }

    /// <summary>
    /// Returns the district in which a job and its variable-length data are stored. A district is a set of pages shared by jobs
    /// with similar due times; see <see cref="DueTimeClustering"/>.
    /// </summary>
    public int DistrictOf(long slot) => Blobs.DistrictOf(LocationOf(slot));

    /// <summary>Stores <see cref="Run"/>, which must have been loaded from this job. The caller must save the job.</summary>
    public void SaveRun(ref JobRecord job, int district = 0)
    {
        int before = Run.StoredBytes;
        job.Run = Run.Save(job.Run, district);
        _bytes.Add(job, Run.StoredBytes - before);
    }

    /// <summary>Frees a job's run data and the log and resume state that it references.</summary>
    public void FreeRun(in JobRecord job)
    {
        (BlobRef log, BlobRef resumeState) = Run.BlobsOf(job.Run);
        _bytes.Add(job, -(job.Run.Length + log.Length + resumeState.Length));
        FreeBlob(log);
        FreeBlob(resumeState);
        FreeBlob(job.Run);
    }

    /// <summary>Returns a copy of a blob, or an empty array if there is none.</summary>
    public byte[] ReadBlob(BlobRef blob)
    {
        if (blob.IsNone)
            return [];
        byte[] bytes = new byte[blob.Length];
        Blobs.Read(blob, bytes);
        return bytes;
    }

    public void FreeBlob(BlobRef blob)
    {
        if (!blob.IsNone)
            Blobs.Free(blob);
    }

    /// <summary>
    /// Returns the page that holds a job's record, or the default value if the slot, which may be any value, is not in use.
    /// </summary>
    public PageNumber PageOf(long slot) =>
        _locations.TryGet(slot, out BlobRef location) ? new PageNumber(location.Page) : default;

    /// <summary>Adds the pages that <see cref="PageOf"/> would have to read, and returns whether there are any.</summary>
    public bool AddColdLocationPages(long slot, List<PageNumber> into) => _locations.AddColdPages(slot, into);

    /// <inheritdoc cref="JobLocations.HighWater"/>
    public long HighWater => _locations.HighWater;

    /// <summary>
    /// Returns the next slot that holds a record, even one that only holds a unique key (<c>JobFlags.Ghost</c>), or 0 if there is
    /// none up to the position <paramref name="through"/>. <paramref name="after"/> is a slot or a position.
    /// </summary>
    public long Next(long after, long through) => _locations.NextAfter(after, through);

    /// <summary>
    /// Loads a job by an untrusted slot and sequence. Returns false if the slot does not hold that job. Also loads records that
    /// remain only to hold a unique key (<c>JobFlags.Ghost</c>).
    /// </summary>
    public bool TryLoad(long slot, ulong sequence, out JobRecord job)
    {
        job = default;
        if (!_locations.TryGet(slot, out BlobRef location))
            return false;
        _recordAccesses++;
        using RecordHandle handle = Blobs.Pin(location, PageIntent.Read);
        job = Read(handle.Bytes);
        return job.Sequence == sequence;
    }

    public JobRecord Load(long slot)
    {
        _recordAccesses++;
        using RecordHandle handle = Blobs.Pin(LocationOf(slot), PageIntent.Read);
        return Read(handle.Bytes);
    }

    /// <summary>Stores a job. A packed record that is now too short moves to a larger cell in its district.</summary>
    public void Save(long slot, in JobRecord job)
    {
        _recordAccesses++;
        BlobRef location = LocationOf(slot);
        if (PackedRecord.IsPacked(location.Length) && PackedRecord.LengthOf(job) is var length && length > location.Length)
            location = ReplaceCell(slot, location, Blobs.DistrictOf(location), length);
        using RecordHandle handle = Blobs.Pin(location, PageIntent.Write);
        if (PackedRecord.IsPacked(location.Length))
            PackedRecord.Write(handle.Bytes, job);
        else
            MemoryMarshal.Write(handle.Bytes, in job);
    }

    /// <summary>Returns the job's optional fields. The spans are valid until the next call.</summary>
    public RareFields Rare(in JobRecord job) => ReadRare(job, _rare);

    /// <summary>
    /// Returns whether a release has added dependencies to the job. Invalidates the spans of <see cref="Rare"/>.
    /// </summary>
    public bool HasWaits(in JobRecord job) => job.Fence != 0 && new StoredDependencies(Rare(job).DependsOn).HasWaits;

    public bool HasResumeState(in JobRecord job) => !Run.BlobsOf(job.Run).ResumeState.IsNone;

    /// <summary>Returns the length of a job's result without reading it. <see cref="Run"/> stays valid.</summary>
    public int ResultLengthOf(in JobRecord job) => _filteredRun.LoadResultLength(job.Run);

    /// <summary>Returns a job's result, which is valid until the next filter or result is read.</summary>
    public ReadOnlySpan<byte> ResultOf(in JobRecord job)
    {
        _filteredRun.Load(job.Run);
        return _filteredRun.Result;
    }

    /// <summary>
    /// Returns whether the job is external and has a unique window. Such a job must be kept until the window ends, because a
    /// duplicate relies on its outcome. The spans of <see cref="Rare"/> stay valid.
    /// </summary>
    public bool IsExternalWithWindow(in JobRecord job) =>
        job.Has(JobFlags.KeyUntilWindow) && ReadRare(job, _filteredRare) is { IsExternal: true, WindowEndMs: not null };

    private RareFields ReadRare(scoped in JobRecord job, ScratchBuffer buffer)
    {
        if (job.Rare.IsNone)
            return new RareFields { Owner = job.InlineOwner };
        Span<byte> bytes = buffer.Take(Blobs.Length(job.Rare));
        Blobs.Read(job.Rare, bytes);
        return RareFields.Read(bytes);
    }

    /// <summary>
    /// Returns the job's named limits (see <see cref="LimitNames"/>). The span is valid until the next call and is not
    /// affected by calls to <see cref="Rare"/>.
    /// </summary>
    public ReadOnlySpan<byte> LimitsOf(in JobRecord job)
    {
        if (!job.IsLimited)
            return default;
        Span<byte> bytes = _limits.Take(Blobs.Length(job.Rare));
        Blobs.Read(job.Rare, bytes);
        return RareFields.Read(bytes).Limits;
    }

    /// <summary>
    /// Replaces the job's optional fields with a new blob and frees the old one. <c>fields</c> may contain spans that <c>Rare</c>
    /// returned, because those point into a copy of the old blob.
    /// </summary>
    public void SetRare(ref JobRecord job, scoped in RareFields fields, int district = 0)
    {
        _bytes.Add(job, -job.Rare.Length);
        FreeBlob(job.Rare);
        _rareOut.Clear();
        var writer = new MessagePackWriter(_rareOut);
        RecordWriter record = fields.WriteExceptOwner(writer);
        bool hasOnlyOwner =
            !_rareOut.WrittenSpan.ContainsAnyExcept(Nil) && fields is { Parent: null, IsExternal: false, Revision: 0 };
        if (hasOnlyOwner && fields.Owner <= JobRecord.MaxInlineOwner)
        {
            job.InlineOwner = fields.Owner;
            return;
        }

        if (record.BeginOptional(fields.Owner != 0))
            writer.WriteUInt64(fields.Owner);
        JobIdEncoding.WriteOptional(ref record, writer, fields.Parent);
        if (record.BeginOptional(fields.IsExternal))
            writer.WriteBool(true);
        if (record.BeginOptional(fields.Revision != 0))
            writer.WriteInt64(fields.Revision);
        if (record.BeginOptional(fields.ParentRevision != 0))
            writer.WriteInt64(fields.ParentRevision);
        if (record.BeginOptional(!fields.CompletedBy.IsEmpty))
            writer.WriteString(fields.CompletedBy);
        job.Rare = Blobs.Write(_rareOut.WrittenSpan, district);
        _bytes.Add(job, job.Rare.Length);
    }

    public void SetPayload(ref JobRecord job, PayloadKind kind, ReadOnlySpan<byte> payload, int district = 0)
    {
        int before = job.Payload.Length;
        FreeBlob(job.Payload);
        job.Payload = kind == PayloadKind.None ? BlobRef.None : Blobs.Write(payload, district);
        _bytes.Add(job, job.Payload.Length - before);
        job.PayloadKind = kind;
    }

    /// <summary>Appends a job to a list. The caller must save <paramref name="job"/>.</summary>
    public void PushBack(ref JobList list, long slot, ref JobRecord job)
    {
        job.Previous = list.Tail;
        job.Next = 0L;
        if (list.Tail == 0)
            list.Head = slot;
        else
            SetLink(list.Tail, JobRecord.NextOffset, slot);
        list.Tail = slot;
    }

    /// <summary>
    /// Inserts a job after the job in the slot <paramref name="previous"/>, or at the head if that is 0. The caller must save
    /// <paramref name="job"/>.
    /// </summary>
    public void InsertAfter(ref JobList list, long previous, long slot, ref JobRecord job)
    {
        if (previous == list.Tail)
        {
            PushBack(ref list, slot, ref job);
            return;
        }

        job.Previous = previous;
        job.Next = previous == 0 ? list.Head : Load(previous).Next;
        SetLink(job.Next, JobRecord.PreviousOffset, slot);
        if (previous == 0)
            list.Head = slot;
        else
            SetLink(previous, JobRecord.NextOffset, slot);
    }

    /// <summary>Removes a job from a list. The caller must save <paramref name="job"/>.</summary>
    public void Unlink(ref JobList list, ref JobRecord job)
    {
        long previous = job.Previous;
        long next = job.Next;
        if (previous == 0)
            list.Head = next;
        else
            SetLink(previous, JobRecord.NextOffset, next);
        if (next == 0)
            list.Tail = previous;
        else
            SetLink(next, JobRecord.PreviousOffset, previous);
        job.Previous = 0L;
        job.Next = 0L;
    }

    private static JobRecord Read(ReadOnlySpan<byte> stored) =>
        PackedRecord.IsPacked(stored.Length) ? PackedRecord.Read(stored) : MemoryMarshal.Read<JobRecord>(stored);

    private BlobRef AllocateCell(int district, int length) => Blobs.Write(EmptyRecord.AsSpan(0, length), district);

    /// <summary>Gives a slot an empty cell in place of its current one, and returns the new location.</summary>
    private BlobRef ReplaceCell(long slot, BlobRef current, int district, int length)
    {
        BlobRef location = AllocateCell(district, length);
        _locations.Set(slot, location, _isLarge());
        Blobs.Free(current);
        return location;
    }

    private void SetLink(long slot, int offset, long value)
    {
        using RecordHandle handle = Blobs.Pin(LocationOf(slot), PageIntent.Write);
        Invariant.That(!PackedRecord.IsPacked(handle.Bytes.Length), "the record of a job in a list is not packed");
        MemoryMarshal.Write(handle.Bytes[offset..], (UInt48)value);
    }

    private BlobRef LocationOf(long slot)
    {
        if (!_locations.TryGet(slot, out BlobRef location))
            Invariant.Broken("the accessed job slot has a record");
        return location;
    }
}

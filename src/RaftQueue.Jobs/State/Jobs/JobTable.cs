using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using RaftQueue.Jobs.Structures;
using RaftQueue.MessagePack;
using RaftQueue.Pages;
using RaftQueue.Primitives;

namespace RaftQueue.Jobs.State;

/// <summary>
/// The records of all jobs and the blobs they refer to, and the lists that run through the records. A job keeps its slot, and so its id, while its
/// record goes to another page (<see cref="Move"/>): a slot says where the record stands.
/// </summary>
internal sealed class JobTable : IDisposable
{
    private const byte Nil = 0xc0; // what stands for a rare field that is not there

    private static readonly byte[] NewRecord = new byte[JobRecord.RecordSize];

    private readonly JobPlaces _places;
    private readonly ScratchBuffer _rare = new();
    private readonly ScratchBuffer _limits = new();
    private readonly ScratchBuffer _filteredRare = new();
    private readonly RunData _filteredRun;
    private readonly PooledBuffer _rareOut = new();
    private long _touched;

    public JobTable(PageStore pages, PageNumber root, int placesHeader, BlobStore blobs)
    {
        Invariant.That(BitConverter.IsLittleEndian, "records are copied as they stand in pages, little endian");
        Invariant.That(Unsafe.SizeOf<JobRecord>() == JobRecord.RecordSize, "a job record has its size");
        _places = new JobPlaces(pages, root, placesHeader);
        Blobs = blobs;
        Run = new RunData(blobs);
        _filteredRun = new RunData(blobs);
    }

    /// <summary>Lets go of what long fields needed.</summary>
    public void TrimBuffers()
    {
        _rare.Trim();
        _limits.Trim();
        _rareOut.Clear(ApplyOutput.KeptBytes);
        Run.Trim();
        _filteredRare.Trim();
        _filteredRun.Trim();
    }

    public void Dispose() => _rareOut.Dispose();

    public BlobStore Blobs { get; }

    /// <summary>The one editor of run data; holds what was loaded last.</summary>
    public RunData Run { get; }

    public long Count => _places.Count;

    /// <summary>How many records were read and written so far. Any thread.</summary>
    public long Touched => Volatile.Read(ref _touched);

    /// <summary>A slot with an empty record in this district (see <see cref="DueTimeClustering"/>).</summary>
    public long Allocate(int district) => _places.Allocate(Blobs.Write(NewRecord, district));

    /// <summary>
    /// Whether what the record does not tell fits. Leaves <see cref="Rare"/> and <see cref="Run"/> as they are.
    /// </summary>
    public bool FitsInside(scoped in JobFilter filter, in JobRecord job)
    {
        if (!filter.Fits(ReadRare(job, _filteredRare))) return false;
        if (filter.Worker.IsEmpty) return true;
        _filteredRun.Load(job.Run);
        return _filteredRun.LastWorker.SequenceEqual(filter.Worker);
    }

    /// <summary>Gives back the record and every blob.</summary>
    public void Free(long slot, in JobRecord job)
    {
        FreeBlob(job.Payload);
        FreeBlob(job.Rare);
        FreeBlob(job.Run);
        Blobs.Free(PlaceOf(slot));
        _places.Free(slot);
    }

    /// <summary>
    /// Takes a job with all that belongs to it to a district, unless it is there. The caller saves it. For <paramref name="isLarge"/> see
    /// <see cref="JobPlaces.Set"/>.
    /// </summary>
    public void Move(long slot, ref JobRecord job, int district, bool isLarge)
    {
        BlobRef place = PlaceOf(slot);
        if (Blobs.DistrictOf(place) == district) return;
        _places.Set(slot, Blobs.Write(NewRecord, district), isLarge);
        Blobs.Free(place);
        job.Payload = Blobs.Move(job.Payload, district);
        job.Rare = Blobs.Move(job.Rare, district);
        job.Run = Blobs.Move(job.Run, district);
    }

    /// <summary>Where a job and all that belongs to it stand (see <see cref="DueTimeClustering"/>).</summary>
    public int DistrictOf(long slot) => Blobs.DistrictOf(PlaceOf(slot));

    public void FreeBlob(BlobRef blob)
    {
        if (!blob.IsNone) Blobs.Free(blob);
    }

    /// <summary>The page with a job's record, whatever the slot is; no page's number when there is none.</summary>
    public PageNumber PageOf(long slot) => _places.TryGet(slot, out BlobRef place) ? new PageNumber(place.Page) : default;

    /// <summary>The same without a wait. False when that has to be read: <paramref name="page"/> is the one that says it.</summary>
    public bool TryPageOf(long slot, out PageNumber page)
    {
        if (!_places.IsAtHand(slot, out page)) return false;
        page = PageOf(slot);
        return true;
    }

    /// <summary>No slot above this holds a record.</summary>
    public long HighWater => _places.HighWater;

    /// <summary>The next slot that holds a record, ghosts included; 0 when there is none up to <paramref name="through"/>.</summary>
    public long Next(long after, long through) => _places.NextAfter(after, through);

    /// <summary>False when the slot does not hold this job, whatever the numbers are. Ghosts are found.</summary>
    public bool TryLoad(long slot, ulong sequence, out JobRecord job)
    {
        job = default;
        if (!_places.TryGet(slot, out BlobRef place)) return false;
        _touched++;
        using RecordHandle handle = Blobs.Pin(place, PageIntent.Read);
        job = MemoryMarshal.Read<JobRecord>(handle.Bytes);
        return job.Sequence == sequence;
    }

    public JobRecord Load(long slot)
    {
        _touched++;
        using RecordHandle handle = Blobs.Pin(PlaceOf(slot), PageIntent.Read);
        return MemoryMarshal.Read<JobRecord>(handle.Bytes);
    }

    public void Save(long slot, in JobRecord job)
    {
        _touched++;
        using RecordHandle handle = Blobs.Pin(PlaceOf(slot), PageIntent.Write);
        MemoryMarshal.Write(handle.Bytes, in job);
    }

    /// <summary>The job's rare fields; the spans are valid until the next call.</summary>
    public RareFields Rare(in JobRecord job) => ReadRare(job, _rare);

    private RareFields ReadRare(scoped in JobRecord job, ScratchBuffer buffer)
    {
        if (job.Rare.IsNone) return default;
        Span<byte> bytes = buffer.Take(Blobs.Length(job.Rare));
        Blobs.Read(job.Rare, bytes);
        return RareFields.Read(bytes);
    }

    /// <summary>The job's named limits (see <see cref="Commands.LimitNames"/>); valid until the next call, whatever is done with <see cref="Rare"/>.</summary>
    public ReadOnlySpan<byte> LimitsOf(in JobRecord job)
    {
        if (!job.IsLimited) return default;
        Span<byte> bytes = _limits.Take(Blobs.Length(job.Rare));
        Blobs.Read(job.Rare, bytes);
        return RareFields.Read(bytes).Limits;
    }

    /// <summary>Writes the fields as a new blob in place of the job's present one, which they may point into a copy of.</summary>
    public void SetRare(ref JobRecord job, scoped in RareFields fields, int district = 0)
    {
        FreeBlob(job.Rare);
        _rareOut.Clear();
        fields.Write(new MessagePackWriter(_rareOut));
        job.Rare = _rareOut.WrittenSpan.ContainsAnyExcept(Nil) ? Blobs.Write(_rareOut.WrittenSpan, district) : BlobRef.None;
    }

    public void SetPayload(ref JobRecord job, PayloadKind kind, ReadOnlySpan<byte> payload, int district = 0)
    {
        FreeBlob(job.Payload);
        job.Payload = kind == PayloadKind.None ? BlobRef.None : Blobs.Write(payload, district);
        job.PayloadKind = kind;
    }

    /// <summary>Puts a job, of which <paramref name="job"/> is the copy, behind all in a list. The caller saves it.</summary>
    public void PushBack(ref JobList list, long slot, ref JobRecord job)
    {
        job.Previous = list.Tail;
        job.Next = 0L;
        if (list.Tail == 0) list.Head = slot;
        else SetLink(list.Tail, JobRecord.NextOffset, slot);
        list.Tail = slot;
    }

    /// <summary>Takes a job out of a list. The caller saves it.</summary>
    public void Unlink(ref JobList list, ref JobRecord job)
    {
        long previous = job.Previous;
        long next = job.Next;
        if (previous == 0) list.Head = next;
        else SetLink(previous, JobRecord.NextOffset, next);
        if (next == 0) list.Tail = previous;
        else SetLink(next, JobRecord.PreviousOffset, previous);
        job.Previous = 0L;
        job.Next = 0L;
    }

    private void SetLink(long slot, int offset, long value)
    {
        using RecordHandle handle = Blobs.Pin(PlaceOf(slot), PageIntent.Write);
        MemoryMarshal.Write(handle.Bytes[offset..], (UInt48)value);
    }

    private BlobRef PlaceOf(long slot)
    {
        if (!_places.TryGet(slot, out BlobRef place)) Invariant.Broken("a job that is worked on has a record");
        return place;
    }
}

using DotNext.Buffers;
using DotNext.Buffers.Binary;
using RaftQueue.Jobs.Structures;
using RaftQueue.Primitives;

namespace RaftQueue.Jobs.State;

/// <summary>
/// The data that a job gains when it is first leased or finishes: start and finish times, progress, result and the most recent
/// attempts. An instance edits one job at a time: call <see cref="Load"/>, modify it, then call <see cref="Save"/>.
/// </summary>
/// <remarks>
/// Every job that has run keeps this data, so it is stored compactly as LEB128 integers: times are delta-encoded, and the
/// worker is stored only if it differs from the previous attempt's. docs/internals/formats.md specifies the encoding.
/// </remarks>
internal sealed class RunData(BlobStore blobs)
{
    private const int MaxIntegerBytes = 10;
    private const int ReferenceBytes = 1 + (2 * sizeof(ulong));
    private const int HeaderBytes = ReferenceBytes + 1 + (9 * MaxIntegerBytes);

    // The first byte holds the attempt count and flags for whether Log, ExpiresAt, StartedAt and LeaseKey are set.
    private const byte CountMask = 0x0f;
    private const byte HasResumeFields = CountMask; // in place of the count, which then follows those fields
    private const byte HasLog = 1 << 4;
    private const byte HasExpiry = 1 << 5;
    private const byte HasStarted = 1 << 6;
    private const byte HasLeaseKey = 1 << 7;
    private const byte HasLeasedState = 1 << 5; // in the count that follows the resume fields
    private const byte HasPatchableState = 1 << 6; // in the same count
    private const byte HasProgressSequence = 1 << 7; // in the same count
    private const byte HasRepeats = 1 << 3; // in the outcome of an attempt
    private const int AttemptBytes = 1 + (6 * MaxIntegerBytes);
    private const uint MaxRepeats = int.MaxValue - 1;
    private const ulong SameWorker = 0;
    private const int InitialBytes = 1024;
    private const int RetainedBytes = 64 * 1024;
    private readonly RunAttempt[] _attempts = new RunAttempt[JobLimits.RetainedAttempts + 1];
    private readonly ScratchBuffer _encoded = new();
    private byte[] _bytes = new byte[InitialBytes];
    private int _used;
    private ByteRange _progress;
    private ByteRange _result;
    private bool _hasStarted;
    private long _progressSequence; // The highest of the last lease, or 0 if there was none.

    /// <summary>The start of the last attempt in Unix milliseconds, or 0 if there was none.</summary>
    public long StartedAt => _hasStarted ? _attempts[AttemptCount - 1].StartedAt : 0;

    /// <summary>The finish time in Unix milliseconds, or 0 if the job has not finished.</summary>
    public long FinishedAt { get; set; }

    /// <summary>
    /// The slot of the record that stores the idempotency key of the request that took the current lease, or 0 if there is none.
    /// </summary>
    public long LeaseKey { get; private set; }

    /// <summary>
    /// The deadline from <c>expireAfterMs</c>, in Unix milliseconds, that applies again if the last lease is released. 0 if none
    /// does.
    /// </summary>
    public long ExpiresAt { get; set; }

    public int AttemptCount { get; private set; }

    /// <summary>The blob that holds the job's log. See <see cref="JobLogs"/>.</summary>
    public BlobRef Log { get; set; }

    /// <summary>The blob that holds the job's resume state. See <see cref="ResumeStates"/>.</summary>
    public BlobRef ResumeState { get; set; }

    /// <summary>The highest <see cref="ResumeWrite.Sequence"/> of the last lease, or 0 if there was none.</summary>
    public long ResumeSequence { get; set; }

    /// <summary>Whether the resume state is the one that the last lease wrote with <see cref="ResumeSequence"/>.</summary>
    public bool IsResumeStatePatchable { get; set; }

    /// <summary>Whether the job has a resume state, and it is the one that the last lease received.</summary>
    public bool IsResumeStateAsLeased { get; set; }

    /// <summary>The attempts that failed before the job last progressed or got other work. They no longer count.</summary>
    public uint ForgivenAttempts { get; set; }

    /// <summary>How often progress has increased <see cref="ForgivenAttempts"/>.</summary>
    public int FailureResets { get; set; }

    /// <summary>The bytes that the data, its log and its resume state took up when the data was last loaded or saved.</summary>
    public int StoredBytes { get; private set; }

    public ReadOnlySpan<byte> Progress => Bytes(_progress);

    public ReadOnlySpan<byte> Result => Bytes(_result);

    /// <summary>
    /// The error of the most recent failed attempt in the history, or empty if a later attempt succeeded or was rescheduled.
    /// </summary>
    public ReadOnlySpan<byte> LastError
    {
        get
        {
            for (int i = AttemptCount - 1; i >= 0; i--)
            {
                if (_attempts[i].Outcome is AttemptOutcome.Succeeded or AttemptOutcome.Rescheduled)
                    break;
                if (_attempts[i].Error.Length > 0 && _attempts[i].Outcome != AttemptOutcome.Released)
                    return Bytes(_attempts[i].Error);
            }

            return default;
        }
    }

    /// <summary>The worker of the last attempt, or empty if there was none.</summary>
    public ReadOnlySpan<byte> LastWorker => AttemptCount == 0 ? default : Bytes(_attempts[AttemptCount - 1].Worker);

    /// <summary>Returns an attempt from the history, in which index 0 is the oldest.</summary>
    public ref readonly RunAttempt Attempt(int index) => ref _attempts[index];

    public ReadOnlySpan<byte> Bytes(ByteRange range) => _bytes.AsSpan(range.Start, range.Length);

    /// <summary>Returns the number by which <c>maxAttempts</c> and the backoff count the job's latest attempt.</summary>
    public uint CountedAttempts(in JobRecord job) => job.Attempt - ForgivenAttempts;

    /// <summary>Returns how many attempts have failed since the job last progressed.</summary>
    public uint Failures(in JobRecord job)
    {
        // A removed job that still holds its unique key has no run data.
        if (job.Attempt == 0 || AttemptCount == 0)
            return 0;
        // A release takes its attempt back, so the job's latest attempt is then an earlier one, which failed.
        ref readonly RunAttempt last = ref _attempts[AttemptCount - 1];
        bool hasFailed = last.Number != job.Attempt || last.Outcome is AttemptOutcome.Failed or AttemptOutcome.Expired;
        return CountedAttempts(job) - (hasFailed ? 0U : 1U);
    }

    /// <summary>Returns when a dead or retrying job last failed. A dead job failed when it died, whatever the cause.</summary>
    public long? FailedAt(in JobRecord job)
    {
        if (job.State == JobState.Dead)
            return FinishedAt;
        for (int i = AttemptCount - 1; i >= 0; i--)
        {
            if (_attempts[i].Outcome is AttemptOutcome.Failed or AttemptOutcome.Expired)
                return _attempts[i].EndedAt;
        }

        return null;
    }

    /// <summary>Must be called whenever <see cref="JobRecord.Attempt"/> returns to 0.</summary>
    public void ClearFailureResets() => (ForgivenAttempts, FailureResets) = (0, 0);

    /// <summary>Loads run data from a blob. Without a blob, the data is reset to empty.</summary>
    public void Load(BlobRef blob)
    {
        _used = 0;
        _hasStarted = false;
        FinishedAt = 0;
        LeaseKey = 0;
        ExpiresAt = 0;
        Log = default;
        ResumeState = default;
        ResumeSequence = 0;
        IsResumeStatePatchable = IsResumeStateAsLeased = false;
        _progressSequence = 0;
        ClearFailureResets();
        AttemptCount = 0;
        _progress = default;
        _result = default;
        StoredBytes = 0;
        if (blob.IsNone)
            return;
        int length = blobs.Length(blob);
        Reserve(length);
        blobs.Read(blob, _bytes);
        _used = length;
        Decode();
        StoredBytes = length + Log.Length + ResumeState.Length;
    }

    /// <summary>Reads only the length of the result. <see cref="Load"/> must be called before the next use.</summary>
    public int LoadResultLength(BlobRef blob)
    {
        if (blob.IsNone)
            return 0;
        Span<byte> start = stackalloc byte[HeaderBytes];
        blobs.Read(blob, start);
        var reader = new SpanReader<byte>(start);
        return DecodeHeader(ref reader).ResultLength;
    }

    /// <summary>Returns the blobs that a blob of run data references, without loading the data.</summary>
    public (BlobRef Log, BlobRef ResumeState) BlobsOf(BlobRef blob)
    {
        if (blob.IsNone)
            return default;
        Span<byte> start = stackalloc byte[ReferenceBytes];
        blobs.Read(blob, start);
        var reader = new SpanReader<byte>(start);
        return ReadBlobs(ref reader);
    }

    /// <summary>
    /// Shrinks buffers that have grown for a long result. <see cref="Load"/> must be called before the next use.
    /// </summary>
    public void Trim()
    {
        _encoded.Trim();
        if (_bytes.Length > RetainedBytes)
            _bytes = new byte[InitialBytes];
    }

    /// <summary>
    /// Starts a new attempt. <paramref name="leaseKey"/> is the slot of the record that stores the lease request's idempotency
    /// key, or 0 if there is none.
    /// </summary>
    public void Begin(uint number, ReadOnlySpan<byte> worker, long now, long leaseKey)
    {
        // An attempt that follows a release may be merged into it, so it displaces nothing until it has ended.
        if (AttemptCount == JobLimits.RetainedAttempts && !IsReleased(AttemptCount - 1))
            Displace();
        _attempts[AttemptCount++] = new RunAttempt
        {
            Number = number,
            StartedAt = now,
            Worker = Store(worker),
        };
        _hasStarted = true;
        FinishedAt = 0;
        LeaseKey = leaseKey;
        ResumeSequence = 0;
        IsResumeStatePatchable = false;
        _progressSequence = 0;
        _progress = default;
    }

    /// <summary>
    /// Records an outcome that no worker reported. It is attempt number 0, so that it appears in the history without using up an
    /// attempt.
    /// </summary>
    public void RecordWithoutLease(AttemptOutcome outcome, ReadOnlySpan<byte> error, long now)
    {
        Begin(number: 0, worker: default, now, leaseKey: 0);
        End(outcome, error, now);
        Restart();
    }

    public void End(AttemptOutcome outcome, ReadOnlySpan<byte> error, long now, uint repeats = 0)
    {
        Invariant.That(AttemptCount > 0, "an attempt has started before it ends");
        ByteRange stored = Store(error);
        ref RunAttempt attempt = ref _attempts[AttemptCount - 1];
        Invariant.That(attempt.Outcome == AttemptOutcome.Running, "an attempt ends only once");
        attempt.Outcome = outcome;
        attempt.EndedAt = now;
        attempt.Error = stored;
        attempt.Repeats = repeats;
        LeaseKey = 0;
    }

    /// <summary>
    /// Merges the attempt that has just ended into the previous one if both are releases, and otherwise makes room for it. The
    /// merged entry keeps the earlier start.
    /// </summary>
    public void Compact()
    {
        if (AttemptCount > 1 && IsReleased(AttemptCount - 1) && IsReleased(AttemptCount - 2))
        {
            RunAttempt last = _attempts[--AttemptCount];
            ref RunAttempt earlier = ref _attempts[AttemptCount - 1];
            earlier = last with { StartedAt = earlier.StartedAt, Repeats = Math.Min(earlier.Repeats + 1, MaxRepeats) };
        }

        if (AttemptCount > JobLimits.RetainedAttempts)
            Displace();
    }

    /// <summary>Removes the attempts that ended with a reschedule from the history. The last attempt must be running.</summary>
    public void RemoveRescheduled()
    {
        int kept = 0;
        for (int i = 0; i < AttemptCount; i++)
        {
            if (_attempts[i].Outcome != AttemptOutcome.Rescheduled)
                _attempts[kept++] = _attempts[i];
        }

        AttemptCount = kept;
    }

    /// <summary>Marks the last attempt as running again, because its expired lease has been restored.</summary>
    public void Resume()
    {
        Invariant.That(AttemptCount > 0, "an attempt has started before it is resumed");
        ref RunAttempt attempt = ref _attempts[AttemptCount - 1];
        Invariant.That(attempt.Outcome != AttemptOutcome.Running, "only an attempt that has ended is resumed");
        attempt.Outcome = AttemptOutcome.Running;
        attempt.EndedAt = 0;
        attempt.Error = default;
        FinishedAt = 0;
    }

    /// <summary>
    /// Clears the start and finish times, progress and result, so that the job can run again from the beginning. The attempt
    /// history is kept.
    /// </summary>
    public void Restart()
    {
        _hasStarted = false;
        FinishedAt = 0;
        _progress = default;
        _result = default;
    }

    public void SetProgress(ReadOnlySpan<byte> progress) => _progress = Store(progress);

    /// <summary>Stores a report of the current lease, unless a later report of that lease has overtaken it.</summary>
    public void ReportProgress(ReadOnlySpan<byte> progress, long? sequence)
    {
        if (sequence < _progressSequence)
            return;
        _progressSequence = sequence ?? _progressSequence;
        SetProgress(progress);
    }

    public void SetResult(ReadOnlySpan<byte> result) => _result = Store(result);

    /// <summary>
    /// Writes the data to a new blob and frees <paramref name="old"/>. <c>district</c> selects the group of pages in which the
    /// blob is stored.
    /// </summary>
    public BlobRef Save(BlobRef old, int district = 0)
    {
        ReadOnlySpan<byte> encoded = Encode();
        if (!old.IsNone)
            blobs.Free(old);
        StoredBytes = encoded.Length + Log.Length + ResumeState.Length;
        return blobs.Write(encoded, district);
    }

    private static (BlobRef Log, BlobRef ResumeState) ReadBlobs(ref SpanReader<byte> reader)
    {
        byte flags = reader.Read();
        BlobRef log = (flags & HasLog) != 0 ? new(reader.ReadLittleEndian<ulong>()) : default;
        return (log, (flags & CountMask) == HasResumeFields ? new BlobRef(reader.ReadLittleEndian<ulong>()) : default);
    }

    private bool IsReleased(int index) => _attempts[index].Outcome == AttemptOutcome.Released;

    /// <summary>Removes the oldest release from the history, or the oldest attempt if there is none.</summary>
    private void Displace()
    {
        int index = 0;
        while (index < AttemptCount && !IsReleased(index))
            index++;
        if (index == AttemptCount)
            index = 0;
        _attempts.AsSpan(index + 1).CopyTo(_attempts.AsSpan(index));
        AttemptCount--;
    }

    private (ulong Finished, int ProgressLength, int ResultLength) DecodeHeader(ref SpanReader<byte> reader)
    {
        ReadOnlySpan<byte> bytes = reader.Span;
        AttemptCount = bytes[0] & CountMask;
        _hasStarted = (bytes[0] & HasStarted) != 0;
        (Log, ResumeState) = ReadBlobs(ref reader);
        if (AttemptCount == HasResumeFields)
        {
            ResumeSequence = (long)reader.ReadVarInt();
            ForgivenAttempts = (uint)reader.ReadVarInt();
            FailureResets = (int)reader.ReadVarInt();
            byte count = reader.Read();
            AttemptCount = count & CountMask;
            IsResumeStatePatchable = (count & HasPatchableState) != 0;
            IsResumeStateAsLeased = (count & HasLeasedState) != 0;
            if ((count & HasProgressSequence) != 0)
                _progressSequence = (long)reader.ReadVarInt();
        }

        if ((bytes[0] & HasLeaseKey) != 0)
            LeaseKey = (long)reader.ReadVarInt();
        if ((bytes[0] & HasExpiry) != 0)
            ExpiresAt = (long)reader.ReadVarInt();
        return (reader.ReadVarInt(), (int)reader.ReadVarInt(), (int)reader.ReadVarInt());
    }

    private void Decode()
    {
        var reader = new SpanReader<byte>(_bytes.AsSpan(0, _used));
        (ulong finished, int progress, int result) = DecodeHeader(ref reader);
        long previous = 0;
        ByteRange worker = default;
        for (int i = 0; i < AttemptCount; i++)
        {
            ref RunAttempt attempt = ref _attempts[i];
            byte outcome = reader.Read();
            attempt.Outcome = (AttemptOutcome)(outcome & ~HasRepeats);
            attempt.Repeats = (outcome & HasRepeats) == 0 ? 0 : (uint)reader.ReadVarInt();
            attempt.Number = (uint)reader.ReadVarInt();
            attempt.StartedAt = previous += (long)reader.ReadVarInt();
            attempt.EndedAt = DecodeEnd(previous, reader.ReadVarInt());
            ulong length = reader.ReadVarInt();
            if (length != SameWorker)
                worker = Next(ref reader, (int)length - 1);
            attempt.Worker = worker;
            int error = (int)reader.ReadVarInt();
            attempt.Error = Next(ref reader, error);
        }

        FinishedAt = DecodeEnd(StartedAt, finished);
        _progress = Next(ref reader, progress);
        _result = Next(ref reader, result);
        Invariant.That(reader.RemainingCount == 0, "a job's run data decodes to the end of its blob");
    }

    private ReadOnlySpan<byte> Encode()
    {
        int size = HeaderBytes + _progress.Length + _result.Length;
        for (int i = 0; i < AttemptCount; i++)
            size += AttemptBytes + _attempts[i].Worker.Length + _attempts[i].Error.Length;
        Span<byte> bytes = _encoded.Take(size);
        var writer = new SpanWriter<byte>(bytes);
        writer.Add((byte)(AttemptCount | (_hasStarted ? HasStarted : 0) | (LeaseKey == 0 ? 0 : HasLeaseKey)));
        if (!Log.IsNone)
        {
            bytes[0] |= HasLog;
            writer.WriteLittleEndian(Log.Value);
        }

        if (!ResumeState.IsNone || ResumeSequence != 0 || ForgivenAttempts != 0 || _progressSequence != 0)
        {
            bytes[0] |= HasResumeFields;
            EncodeResumeFields(ref writer);
        }

        if (LeaseKey != 0)
            writer.WriteVarInt((ulong)LeaseKey);
        if (ExpiresAt != 0)
        {
            bytes[0] |= HasExpiry;
            writer.WriteVarInt((ulong)ExpiresAt);
        }

        writer.WriteVarInt(EncodeEnd(StartedAt, FinishedAt));
        writer.WriteVarInt((ulong)_progress.Length);
        writer.WriteVarInt((ulong)_result.Length);
        long previous = 0;
        ReadOnlySpan<byte> worker = default;
        for (int i = 0; i < AttemptCount; i++)
        {
            ref readonly RunAttempt attempt = ref _attempts[i];
            Invariant.That(attempt.StartedAt >= previous, "attempts are in chronological order");
            writer.Add((byte)((byte)attempt.Outcome | (attempt.Repeats == 0 ? 0 : HasRepeats)));
            if (attempt.Repeats != 0)
                writer.WriteVarInt(attempt.Repeats);
            writer.WriteVarInt(attempt.Number);
            writer.WriteVarInt((ulong)(attempt.StartedAt - previous));
            writer.WriteVarInt(EncodeEnd(attempt.StartedAt, attempt.Outcome == AttemptOutcome.Running ? 0 : attempt.EndedAt));
            bool isSameWorker = worker.SequenceEqual(Bytes(attempt.Worker));
            writer.WriteVarInt(isSameWorker ? SameWorker : (ulong)attempt.Worker.Length + 1);
            if (!isSameWorker)
                writer.Write(Bytes(attempt.Worker));
            writer.WriteVarInt((ulong)attempt.Error.Length);
            writer.Write(Bytes(attempt.Error));
            previous = attempt.StartedAt;
            worker = Bytes(attempt.Worker);
        }

        writer.Write(Bytes(_progress));
        writer.Write(Bytes(_result));
        return bytes[..writer.WrittenCount];
    }

    private void EncodeResumeFields(ref SpanWriter<byte> writer)
    {
        writer.WriteLittleEndian(ResumeState.Value);
        writer.WriteVarInt((ulong)ResumeSequence);
        writer.WriteVarInt(ForgivenAttempts);
        writer.WriteVarInt((ulong)FailureResets);
        int flags = (IsResumeStatePatchable ? HasPatchableState : 0) | (_progressSequence == 0 ? 0 : HasProgressSequence);
        writer.Add((byte)(AttemptCount | flags | (IsResumeStateAsLeased ? HasLeasedState : 0)));
        if (_progressSequence != 0)
            writer.WriteVarInt((ulong)_progressSequence);
    }

    /// <summary>
    /// Encodes an end time as the duration since <c>start</c> plus one, so that 0 can mean that there is no end time yet.
    /// </summary>
    private static ulong EncodeEnd(long start, long end)
    {
        if (end == 0)
            return 0;
        Invariant.That(end >= start, "an end time is not before its start time");
        return (ulong)(end - start) + 1;
    }

    private static long DecodeEnd(long start, ulong stored) => stored == 0 ? 0 : start + (long)stored - 1;

    private static ByteRange Next(ref SpanReader<byte> reader, int length) =>
        new(reader.ConsumedCount, reader.Read(length).Length);

    private ByteRange Store(ReadOnlySpan<byte> value)
    {
        if (value.IsEmpty)
            return default;
        Reserve(_used + value.Length);
        value.CopyTo(_bytes.AsSpan(_used));
        var range = new ByteRange(_used, value.Length);
        _used += value.Length;
        return range;
    }

    private void Reserve(int length)
    {
        if (length > _bytes.Length)
            Array.Resize(ref _bytes, Math.Max(length, 2 * _bytes.Length));
    }
}

using System.Runtime.InteropServices;
using RaftQueue.Jobs.Structures;
using RaftQueue.MessagePack;
using RaftQueue.Primitives;

namespace RaftQueue.Jobs;

/// <summary>
/// Reads and changes the log of the job whose run data is loaded in <see cref="JobTable.Run"/>. The log is a separate blob, so
/// that leases and listings never read it. After a change, the caller must save the run data.
/// </summary>
/// <remarks>
/// Appending rewrites the blob, up to about 17 pages. A chain of chunks would copy less, but would need its own trimming and
/// freeing. A repeated call is recognized by a hash of its lines, so workers need no sequence numbers.
/// </remarks>
internal sealed class JobLogs(ShardState state) : JobStorePart(state)
{
    private const int RememberedCalls = 8;

    /// <summary>Returns the encoded <see cref="JobLogView"/>, or an empty array if the job has no log.</summary>
    public byte[] Read() => _jobs.ReadBlob(_jobs.Run.Log);

    /// <summary>Appends the lines of a call on the job's current lease, except those that an earlier call has added.</summary>
    /// <param name="endsLease">Whether no further call on this lease can add lines.</param>
    public void Append(in JobRecord job, ReadOnlySpan<byte> lines, bool endsLease)
    {
        if (lines.IsEmpty)
            return;
        using var stored = new PooledBuffer();
        if (!_jobs.Run.Log.IsNone)
        {
            _jobs.Blobs.Read(_jobs.Run.Log, stored.GetSpan(_jobs.Run.Log.Length));
            stored.Advance(_jobs.Run.Log.Length);
        }

        Invariant.That(JobLogView.TryRead(stored.WrittenSpan, out JobLogView log), "a stored log can be read");
        ReadOnlySpan<ulong> calls = MemoryMarshal.Cast<byte, ulong>(log.Calls);
        (int repeated, int count, ulong hash) = FindRepeated(lines, job.Fence, calls);
        if (repeated == count)
            return;
        ulong[] remembered = endsLease ? [] : [.. calls[Math.Max(0, calls.Length + 1 - RememberedCalls)..], hash];
        log.Calls = MemoryMarshal.AsBytes<ulong>(remembered);

        // Finishing work is admitted while the state is full, so it must not add lines then.
        if (_state.IsFull)
        {
            log.Dropped += count - repeated;
            lines = default;
        }

        Write(log, lines, repeated, job.Attempt);
    }

    /// <summary>Gives a new job the log of the dead job that it continues.</summary>
    public void Inherit(ReadOnlySpan<byte> encoded)
    {
        if (encoded.IsEmpty)
            return;
        Invariant.That(JobLogView.TryRead(encoded, out JobLogView log), "the log was already validated");
        log.Calls = default;
        Write(log, added: default, skipped: 0, attempt: 0);
    }

    /// <summary>Deletes a job's log. Unlike the other methods, this loads and saves the run data itself.</summary>
    public void Delete(ref JobRecord job, int district)
    {
        _jobs.Run.Load(job.Run);
        if (_jobs.Run.Log.IsNone)
            return;
        _jobs.FreeBlob(_jobs.Run.Log);
        _jobs.Run.Log = default;
        _jobs.SaveRun(ref job, district);
    }

    /// <summary>
    /// Counts the leading lines that repeat a recent call. Lines without a time can legitimately recur, so they count as
    /// repeated only if the whole call equals the previous one.
    /// </summary>
    private static (int Repeated, int Count, ulong Hash) FindRepeated(
        ReadOnlySpan<byte> lines,
        ulong fence,
        ReadOnlySpan<ulong> calls
    )
    {
        (int repeated, int count, ulong hash) = (0, 0, fence);
        foreach (LogLine line in new LogLines(lines))
        {
            count++;
            hash = StableHash.Hash64(line.Message, hash, StableHash.Hash64(line.Level, (ulong)(line.AtMs ?? -1), 0));
            if (line.AtMs is not null && calls.Contains(hash))
                repeated = count;
        }

        return (!calls.IsEmpty && calls[^1] == hash ? count : repeated, count, hash);
    }

    private static long SizeOf(ReadOnlySpan<byte> lines, int skipped)
    {
        long size = 0;
        foreach (LogLine line in new LogLines(lines))
            size += skipped-- > 0 ? 0 : line.Size;
        return size;
    }

    /// <summary>Replaces the job's log with the newest of the existing and the added lines that fit.</summary>
    private void Write(scoped in JobLogView log, ReadOnlySpan<byte> added, int skipped, uint attempt)
    {
        using var kept = new PooledBuffer();
        long excess = SizeOf(log.Lines, skipped: 0) + SizeOf(added, skipped) - JobLimits.MaxLogBytes;
        long dropped = log.Dropped;
        int count = 0;
        foreach (LogLine line in new LogLines(log.Lines))
            Keep(line);
        foreach (LogLine line in new LogLines(added))
        {
            if (skipped-- <= 0)
                Keep(line with { Attempt = attempt });
        }

        _entry.Work.AddLogLines(count);
        using var encoded = new PooledBuffer();
        var writer = new MessagePackWriter(encoded);
        RecordWriter record = writer.WriteRecordHeader(JobLogView.RequiredFields);
        writer.WriteInt64(dropped);
        writer.WriteArrayHeader(count);
        encoded.Write(kept.WrittenSpan);
        if (record.BeginOptional(!log.Calls.IsEmpty))
            writer.WriteBinary(log.Calls);
        _jobs.FreeBlob(_jobs.Run.Log);
        _jobs.Run.Log = _jobs.Blobs.Write(encoded.WrittenSpan);

        void Keep(LogLine line)
        {
            if (excess > 0)
            {
                excess -= line.Size;
                dropped++;
                return;
            }

            line.AtMs ??= _entry.Now;
            line.Write(new MessagePackWriter(kept));
            count++;
        }
    }
}

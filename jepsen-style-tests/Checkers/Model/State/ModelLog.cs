using System.Text;
using RaftQueue.Jobs;
using RaftQueue.MessagePack;

namespace RaftQueue.Checkers.Model;

/// <summary>A job's log.</summary>
public sealed record ModelLog(long Dropped, IReadOnlyList<ModelLog.Line> Lines)
{
    private const int RememberedCalls = 8;

    public sealed record Line(string Message, long? AtMs = null, string? Level = null, long Attempt = 0)
    {
        public int Size => LogLine.OverheadBytes + Encoding.UTF8.GetByteCount(Level + Message);
    }

    public static ModelLog Empty { get; } = new(0, []);

    /// <summary>The recent extends that added lines, oldest first.</summary>
    private (ulong Fence, IReadOnlyList<Line> Lines)[] Calls { get; init; } = [];

    public static ModelLog Decode(ReadOnlySpan<byte> encoded)
    {
        Require.Readable(JobLogView.TryRead(encoded, out JobLogView log));
        return new ModelLog(log.Dropped, DecodeLines(log.Lines));
    }

    public static IReadOnlyList<Line> DecodeLines(ReadOnlySpan<byte> encoded)
    {
        var lines = new List<Line>();
        foreach (LogLine line in new LogLines(encoded))
            lines.Add(new Line(Encoding.UTF8.GetString(line.Message), line.AtMs, ViewText.Text(line.Level), line.Attempt));
        return lines;
    }

    public static byte[] Encode(IReadOnlyList<Line>? lines)
    {
        if (lines is null or [])
            return [];
        using var buffer = new PooledBuffer();
        var writer = new MessagePackWriter(buffer);
        writer.WriteArrayHeader(lines.Count);
        foreach (Line line in lines)
        {
            new LogLine
            {
                AtMs = line.AtMs,
                Level = Encoding.UTF8.GetBytes(line.Level ?? ""),
                Message = Encoding.UTF8.GetBytes(line.Message),
            }.Write(writer);
        }

        return buffer.WrittenSpan.ToArray();
    }

    /// <summary>Returns the log after a call on the job's current lease.</summary>
    public ModelLog Append(ModelJob job, IReadOnlyList<Line> sent, long nowMs, bool endsLease, bool isStateFull)
    {
        ArgumentNullException.ThrowIfNull(job);
        ArgumentNullException.ThrowIfNull(sent);
        int repeated = Calls
            .Where(call => call.Fence == job.Fence && call.Lines[^1].AtMs is not null)
            .Where(call => sent.Take(call.Lines.Count).SequenceEqual(call.Lines))
            .Select(call => call.Lines.Count)
            .DefaultIfEmpty()
            .Max();
        if (repeated == sent.Count || (Calls is [.., var last] && last.Fence == job.Fence && last.Lines.SequenceEqual(sent)))
            return this;
        Line[] added = [.. sent.Skip(repeated).Select(line => line with { AtMs = line.AtMs ?? nowMs, Attempt = job.Attempt })];
        Line[] all = isStateFull ? [.. Lines] : [.. Lines, .. added];
        int size = 0;
        int kept = all.AsEnumerable().Reverse().TakeWhile(line => (size += line.Size) <= JobLimits.MaxLogBytes).Count();
        return new ModelLog(Dropped + Lines.Count + added.Length - kept, all[^kept..])
        {
            Calls = endsLease ? [] : [.. Calls.TakeLast(RememberedCalls - 1), (job.Fence, sent)],
        };
    }
}

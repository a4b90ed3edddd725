using RaftQueue.Jobs;
using RaftQueue.MessagePack;

namespace RaftQueue.Server.Contracts;

/// <summary>Parses <c>logs</c>: the lines that a call on a lease adds to the job's log.</summary>
internal sealed class LogParser : IDisposable
{
    private static readonly Fields Names = new("at", "level", "message");

    private readonly PooledBuffer _lines = new(1024);

    /// <summary>The validation errors found by the last call to <see cref="Read"/>.</summary>
    public RequestErrors Errors { get; } = new();

    /// <summary>
    /// Reads the reader's current value and returns the encoded list (see <see cref="LogLines"/>), or an empty span if there are
    /// no lines. The span is valid until the next call.
    /// </summary>
    public ReadOnlySpan<byte> Read(scoped ref ValueReader reader)
    {
        Errors.Clear();
        _lines.Clear();
        if (
            reader.TryTakeNull()
            || !ArrayItems.TryOpen(ref reader, Errors, "logs", 0, JobLimits.MaxLogLinesPerCall, out ArrayItems items)
        )
            return default;
        new MessagePackWriter(_lines).WriteArrayHeader(ushort.MaxValue);
        while (items.Next(ref reader))
            ReadLine(ref reader);
        if (Errors.Any || items.Count == 0)
            return default;
        MessagePackPatching.SetCount(_lines, 0, items.Count);
        return _lines.WrittenSpan;
    }

    public void Dispose() => _lines.Dispose();

    private void ReadLine(scoped ref ValueReader reader)
    {
        if (!Names.TryOpen(ref reader, Errors, null, out ObjectMembers members))
            return;
        int errorsBefore = Errors.Count;
        var line = new LogLine();
        bool hasMessage = false;
        while (members.Next(ref reader, out string name))
        {
            if (name == "at")
                line.AtMs = FieldReading.Time(ref reader, Errors, name);
            else if (name == "level")
                line.Level = FieldReading.String(ref reader, Errors, name, JobLimits.MaxLogLevelBytes);
            else
                hasMessage = FieldReading.TryTakeText(ref reader, Errors, name, out line.Message);
        }

        if (!hasMessage && Errors.Count == errorsBefore)
            Errors.Add("message", "This field is required.");
        line.Message = TextRules.Truncate(line.Message, JobLimits.MaxLogMessageBytes);
        line.Write(new MessagePackWriter(_lines));
    }
}

using System.Text;
using RaftQueue.Jobs;
using RaftQueue.JobService;
using RaftQueue.MessagePack;

namespace RaftQueue.Server.Contracts;

/// <summary>
/// Parses <c>logs</c>: the lines that a call on a lease adds to the job's log. Lines must never keep a job from finishing, so
/// invalid ones are repaired, and one additional line reports the first error.
/// </summary>
internal sealed class LogParser : IDisposable
{
    private static readonly Fields Names = new("at", "level", "message");

    private readonly PooledBuffer _lines = new(1024);
    private readonly RequestErrors _errors = new();
    private int _count;
    private bool _hasWarning;

    /// <summary>
    /// Reads the reader's current value and returns the encoded list (see <see cref="LogLines"/>), or an empty span if there are
    /// no lines. The span is valid until the next call.
    /// </summary>
    public ReadOnlySpan<byte> Read(scoped ref ValueReader reader)
    {
        if (reader.TryTakeNull())
            return default;
        _lines.Clear();
        (_count, _hasWarning) = (0, false);
        new MessagePackWriter(_lines).WriteArrayHeader(ushort.MaxValue);
        if (reader.TryOpenArray(out int left))
        {
            ReadList(ref reader, left);
        }
        else
        {
            Warn("The log lines of this call were invalid. /logs: Must be an array.");
            ReadLine(ref reader, index: 0);
        }

        MessagePackPatching.SetCount(_lines, 0, _count);
        return _count == 0 ? default : _lines.WrittenSpan;
    }

    public void Dispose() => _lines.Dispose();

    private static int CountItems(ValueReader reader, int left)
    {
        int count = 0;
        for (; reader.NextItem(ref left); count++)
            reader.Skip();
        return count;
    }

    /// <summary>Returns false for a MessagePack map with a key that <see cref="ValueReader"/> treats as malformed.</summary>
    private static bool HasValidKeys(ReadOnlySpan<byte> packed)
    {
        var reader = new MessagePackReader(packed);
        if (!reader.TryReadMapHeader(out int count))
            return true;
        for (int i = 0; i < count; i++)
        {
            if (!reader.TryReadString(out ReadOnlySpan<byte> key) || !System.Text.Unicode.Utf8.IsValid(key) || !reader.TrySkip())
                return false;
        }

        return true;
    }

    private void ReadList(scoped ref ValueReader reader, int left)
    {
        int omitted = CountItems(reader, left) - JobLimits.MaxLogLinesPerCall;
        _hasWarning = omitted > 0;
        for (int i = 0; reader.NextItem(ref left); i++)
        {
            if (i < omitted)
                reader.Skip();
            else
                ReadLine(ref reader, i);
        }

        // This warning comes last, because a job keeps fewer lines than a call can have.
        if (omitted > 0)
            Warn($"The oldest {omitted} lines of this call were omitted, because the limit is {JobLimits.MaxLogLinesPerCall}.");
    }

    private void ReadLine(scoped ref ValueReader reader, int index)
    {
        _errors.Clear();
        _errors.Enter("logs");
        _errors.Enter(index);
        ReadOnlySpan<byte> value = reader.Peek();
        reader.Skip();
        if (reader.Format == BodyFormat.Json && TextRules.Check(value, out _) is { } error)
        {
            _errors.Add($"The text {error}.");
            value = TextRules.RepairJson(value);
        }

        LogLine line = default;
        if (reader.Format == BodyFormat.Json || HasValidKeys(value))
            line = Parse(value, reader.Format);
        else
            _errors.Add("Every key must be a str of valid UTF-8.");

        // The warning precedes its line and depends only on it, so that a longer call that repeats this one has the same prefix.
        if (_errors.Any && !_hasWarning)
            Warn($"The next log line was invalid. {_errors.Items[0].Pointer}: {_errors.Items[0].Detail}");
        Write(line);
    }

    /// <summary>Parses one line. Without a usable message, a JSON line is kept as its JSON text.</summary>
    private LogLine Parse(ReadOnlySpan<byte> value, BodyFormat format)
    {
        var reader = new ValueReader(value, format);
        var line = new LogLine { Message = format == BodyFormat.Json ? value : default };
        if (reader.Kind == ValueKind.String)
        {
            _errors.Add($"Must be an object; {Names.Hint}.");
            line.Message = ReadText(ref reader);
            return line;
        }

        if (!Names.TryOpen(ref reader, _errors, null, out ObjectMembers members))
            return line;
        while (members.Next(ref reader, out string name))
        {
            if (name == "at")
                line.AtMs = FieldReading.Time(ref reader, _errors, name);
            else if (name == "level")
                line.Level = FieldReading.String(ref reader, _errors, name, JobLimits.MaxLogLevelBytes);
            else if (reader.Kind == ValueKind.String)
                line.Message = ReadText(ref reader);
            else
                FieldReading.Reject(ref reader, _errors, name, "Must be a string.");
        }

        if (!members.Has("message"u8))
            _errors.Add("message", "This field is required.");
        return line;
    }

    /// <summary>Reads a string. Only MessagePack text can be invalid here, because JSON text is repaired first.</summary>
    private ReadOnlySpan<byte> ReadText(scoped ref ValueReader reader)
    {
        if (reader.TryTakeString(out ReadOnlySpan<byte> text))
            return text;
        var packed = new MessagePackReader(reader.Peek());
        FieldReading.Reject(ref reader, _errors, "message", "Must be valid UTF-8.");
        return packed.TryReadString(out text) ? TextRules.Repair(text) : [];
    }

    private void Warn(string message)
    {
        _hasWarning = true;
        Write(new LogLine { Level = "warning"u8, Message = Encoding.UTF8.GetBytes(message) });
    }

    private void Write(scoped LogLine line)
    {
        line.Message = TextRules.Truncate(line.Message, JobLimits.MaxLogMessageBytes);
        line.Write(new MessagePackWriter(_lines));
        _count++;
    }
}

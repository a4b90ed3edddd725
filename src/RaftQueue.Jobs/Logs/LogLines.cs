using RaftQueue.MessagePack;
using RaftQueue.Primitives;

namespace RaftQueue.Jobs;

/// <summary>Enumerates an encoded list of <see cref="LogLine"/> values. An empty span is an empty list.</summary>
public ref struct LogLines
{
    private MessagePackReader _reader;
    private int _remaining;
    private LogLine _current;

    /// <summary>Opens a list for which <see cref="IsValid"/> holds.</summary>
    public LogLines(ReadOnlySpan<byte> list)
    {
        _reader = new MessagePackReader(list);
        Invariant.That(list.IsEmpty || _reader.TryReadArrayHeader(out _remaining), "log lines are a list");
    }

    public readonly LogLine Current => _current;

    /// <summary>Validates a list, which can hold the lines of a call and one warning about them.</summary>
    public static bool IsValid(ReadOnlySpan<byte> list)
    {
        if (list.IsEmpty)
            return true;
        var reader = new MessagePackReader(list);
        bool isValid = reader.TryReadArrayHeader(out int count) && count <= JobLimits.MaxLogLinesPerCall + 1;
        for (int i = 0; isValid && i < count; i++)
            isValid = LogLine.TryRead(ref reader, out _);
        return isValid;
    }

    public readonly LogLines GetEnumerator() => this;

    public bool MoveNext()
    {
        if (_remaining == 0)
            return false;
        _remaining--;
        Invariant.That(LogLine.TryRead(ref _reader, out _current), "the log lines were already validated");
        return true;
    }
}

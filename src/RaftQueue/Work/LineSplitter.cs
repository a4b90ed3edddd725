using System.Text;

namespace RaftQueue.Work;

/// <summary>
/// Splits a stream of UTF-8 into lines, omits blank ones and breaks up very long ones. It is thread-safe, because a command's
/// leftover child processes may still be writing when the last line is flushed.
/// </summary>
internal sealed class LineSplitter(Action<string> onLine)
{
    // A character takes at most three bytes, so a line fits the 16 KiB of a log message.
    private const int MaxCharacters = 5_000;

    private readonly Lock _lock = new();
    private readonly Decoder _decoder = Encoding.UTF8.GetDecoder();
    private readonly StringBuilder _line = new();

    public void Add(ReadOnlySpan<byte> bytes)
    {
        lock (_lock)
        {
            char[] text = new char[Encoding.UTF8.GetMaxCharCount(bytes.Length)];
            foreach (char character in text.AsSpan(0, _decoder.GetChars(bytes, text, flush: false)))
            {
                bool isBreak = character is '\n' or '\r';
                if (isBreak || (_line.Length >= MaxCharacters && !char.IsLowSurrogate(character)))
                    Flush();
                if (!isBreak)
                    _line.Append(character);
            }
        }
    }

    /// <summary>Ends the current line.</summary>
    public void Flush()
    {
        lock (_lock)
        {
            string line = _line.ToString();
            _line.Clear();
            if (!string.IsNullOrWhiteSpace(line))
                onLine(line);
        }
    }
}

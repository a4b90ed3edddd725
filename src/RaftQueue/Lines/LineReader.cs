using System.Buffers;
using System.IO.Pipelines;

namespace RaftQueue.Lines;

/// <summary>
/// Reads the lines of a stream as bytes, in batches. Unless full batches are requested, a batch is returned as soon as a read
/// completes a line, so that a slow producer's jobs are enqueued as they arrive.
/// </summary>
internal sealed class LineReader(Stream input, int maxLines, int maxBytes, bool fullBatches)
{
    /// <summary>
    /// The maximum line length. It exceeds the default payload limit, because the server's setting may be raised.
    /// </summary>
    public const int MaxLineBytes = 8 << 20;

    private readonly PipeReader _pipe = PipeReader.Create(input, new StreamPipeReaderOptions(bufferSize: 64 * 1024));
    private bool _ended;

    /// <summary>Returns the next lines without their line breaks, or an empty list at the end of the input.</summary>
    /// <exception cref="IOException">A line is too long.</exception>
    public async Task<IReadOnlyList<byte[]>> ReadAsync()
    {
        var lines = new List<byte[]>();
        int bytes = 0;
        while (!_ended && (lines.Count == 0 || fullBatches))
        {
            ReadResult result = await _pipe.ReadAsync();
            ReadOnlySequence<byte> buffer = result.Buffer;
            bool isFull = Take(ref buffer, lines, ref bytes);
            if (isFull)
            {
                _pipe.AdvanceTo(buffer.Start);
                return lines;
            }

            if (buffer.Length > MaxLineBytes)
                throw new IOException($"a line is longer than {MaxLineBytes} bytes");
            if (result.IsCompleted)
            {
                _ended = true;
                if (!buffer.IsEmpty)
                    lines.Add(buffer.ToArray());
            }

            _pipe.AdvanceTo(buffer.Start, buffer.End);
        }

        return lines;
    }

    /// <summary>Moves complete lines from the buffer to the list. Returns true if the batch is full.</summary>
    private bool Take(ref ReadOnlySequence<byte> buffer, List<byte[]> lines, ref int bytes)
    {
        while (buffer.PositionOf((byte)'\n') is { } end)
        {
            ReadOnlySequence<byte> line = buffer.Slice(0, end);
            if (lines.Count == maxLines || (lines.Count > 0 && bytes + line.Length > maxBytes))
                return true;
            lines.Add(line.ToArray());
            bytes += (int)line.Length;
            buffer = buffer.Slice(buffer.GetPosition(1, end));
        }

        return lines.Count == maxLines;
    }
}

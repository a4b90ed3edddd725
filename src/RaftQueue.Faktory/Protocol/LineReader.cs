using System.Buffers;
using System.IO.Pipelines;

namespace RaftQueue.Faktory.Protocol;

internal sealed class LineReader(PipeReader input)
{
    /// <summary>The amount of data that counts as progress. A client cannot hold a buffer by sending single bytes.</summary>
    public const int ProgressBytes = 64 * 1024;

    /// <summary>
    /// The line that was read last, without its terminator. For a line that is too long, this is only the prefix.
    /// </summary>
    public byte[] Line { get; private set; } = [];

    /// <summary>Reads the next line, up to <paramref name="maxBytes"/> bytes.</summary>
    public ValueTask<LineState> ReadAsync(int maxBytes, CancellationToken cancellationToken) =>
        ReadAsync(maxBytes, onProgress: null, cancellationToken);

    /// <summary>Reads the next line, and reports each <see cref="ProgressBytes"/> that arrive before its end.</summary>
    public async ValueTask<LineState> ReadAsync(int maxBytes, Action? onProgress, CancellationToken cancellationToken)
    {
        long searched = 0;
        while (true)
        {
            ReadResult read = await input.ReadAsync(cancellationToken);
            ReadOnlySequence<byte> buffer = read.Buffer;
            SequencePosition? end = buffer.Slice(searched).PositionOf((byte)'\n');
            ReadOnlySequence<byte> line = end is { } at ? buffer.Slice(0, at) : buffer;
            if (line.Length > maxBytes)
            {
                Line = line.Slice(0, maxBytes).ToArray();
                input.AdvanceTo(buffer.Start);
                return LineState.TooLong;
            }

            if (end is { } found)
            {
                Line = line.ToArray();
                if (Line is [.., (byte)'\r'])
                    Line = Line[..^1];
                input.AdvanceTo(buffer.GetPosition(1, found));
                return LineState.Complete;
            }

            if (buffer.Length / ProgressBytes > searched / ProgressBytes)
                onProgress?.Invoke();
            searched = buffer.Length;
            input.AdvanceTo(buffer.Start, buffer.End);
            if (read.IsCompleted)
                return LineState.Ended;
        }
    }

    /// <summary>Releases the line, so that an idle connection does not retain a large buffer.</summary>
    public void Clear() => Line = [];

    /// <summary>Skips the rest of a long line. Returns false if the client disconnected before the end of the line.</summary>
    public async ValueTask<bool> SkipAsync(CancellationToken cancellationToken)
    {
        while (true)
        {
            ReadResult read = await input.ReadAsync(cancellationToken);
            SequencePosition? end = read.Buffer.PositionOf((byte)'\n');
            input.AdvanceTo(end is { } at ? read.Buffer.GetPosition(1, at) : read.Buffer.End);
            if (end is not null)
                return true;
            if (read.IsCompleted)
                return false;
        }
    }
}

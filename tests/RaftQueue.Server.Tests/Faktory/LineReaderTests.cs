using System.IO.Pipelines;
using RaftQueue.Faktory.Protocol;

namespace RaftQueue.Faktory.Tests;

public sealed class LineReaderTests
{
    [Fact]
    public async Task ALongLineReportsProgressButNotForEveryWrite()
    {
        var pipe = new Pipe(new PipeOptions(readerScheduler: PipeScheduler.Inline, useSynchronizationContext: false));
        int reports = 0;
        ValueTask<LineState> read = new LineReader(pipe.Reader).ReadAsync(int.MaxValue, () => reports++, CancellationToken.None);
        for (int i = 0; i < 13; i++)
            await pipe.Writer.WriteAsync(new byte[LineReader.ProgressBytes / 4]);
        await pipe.Writer.WriteAsync("\n"u8.ToArray());
        Assert.Equal(LineState.Complete, await read);
        Assert.InRange(reports, 2, 3);
    }
}

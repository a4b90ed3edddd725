using System.Text;
using RaftQueue.Dev;

namespace RaftQueue.Cli.Tests;

public sealed class NodeLogTests
{
    [Fact]
    public void LinesLostToAFullDiskAreCountedInTheNextLine()
    {
        using var disk = new FullStream();
        using var log = new NodeLog(disk);
        log.Write("one");
        disk.IsFull = true;
        log.Write("two");
        log.Write("three");
        disk.IsFull = false;
        log.Write("four");
        log.Write("five");
        Assert.Equal(
            "one\n\n(2 lines are missing: they could not be written)\nfour\nfive\n",
            Encoding.UTF8.GetString(disk.ToArray())
        );
    }

    private sealed class FullStream : MemoryStream
    {
        public bool IsFull { get; set; }

        public override void Write(ReadOnlySpan<byte> buffer)
        {
            if (IsFull)
                throw new IOException("No space left on device");
            base.Write(buffer);
        }
    }
}

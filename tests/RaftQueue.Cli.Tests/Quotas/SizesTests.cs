using RaftQueue.Commands;

namespace RaftQueue.Cli.Tests;

public sealed class SizesTests
{
    [Theory]
    [InlineData("0", 0L)]
    [InlineData("1500", 1500L)]
    [InlineData("10GiB", 10L << 30)]
    [InlineData("1.5 mib", 3L << 19)]
    [InlineData("2GB", 2_000_000_000L)]
    [InlineData("10G", null)]
    [InlineData("1.5", null)]
    [InlineData("-1KiB", null)]
    [InlineData("GiB", null)]
    [InlineData("9000000TiB", null)]
    public void ASizeIsParsed(string text, long? bytes) => Assert.Equal(bytes, Sizes.Parse(text));

    [Theory]
    [InlineData(1023, "1023 B")]
    [InlineData(1536, "1.5 KiB")]
    [InlineData(10L << 30, "10 GiB")]
    public void ASizeIsFormatted(long bytes, string text) => Assert.Equal(text, Sizes.Text(bytes));
}

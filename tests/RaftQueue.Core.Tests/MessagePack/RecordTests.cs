namespace RaftQueue.MessagePack.Tests;

public sealed class RecordTests
{
    // In `optional`, 1 is a field that is present and 0 is one that is absent.
    [Theory]
    [InlineData(0, "00", "90")]
    [InlineData(1, "000", "91 01")]
    [InlineData(1, "0100", "93 01 C0 02")]
    [InlineData(14, "10", "9F 0101010101010101010101010101 02")]
    [InlineData(14, "01", "DC0010 0101010101010101010101010101 C0 02")]
    [InlineData(14, "11010", "DC0012 0101010101010101010101010101 02 02 C0 02")]
    [InlineData(16, "01", "DC0012 01010101010101010101010101010101 C0 02")]
    public void AbsentFieldsAtTheEndAreOmittedAndReadAsAbsent(int required, string optional, string hex)
    {
        using var buffer = new PooledBuffer();
        var writer = new MessagePackWriter(buffer);
        writer.WriteInt64(7);
        RecordWriter record = writer.WriteRecordHeader(required);
        for (int i = 0; i < required; i++)
            writer.WriteInt64(1);
        foreach (char field in optional)
        {
            if (record.BeginOptional(field == '1'))
                writer.WriteInt64(2);
        }

        writer.WriteInt64(8);
        Assert.Equal($"07{hex.Replace(" ", "", StringComparison.Ordinal)}08", Convert.ToHexString(buffer.WrittenSpan));

        // Each round is a version that knows one more optional field.
        for (int known = 0; known <= optional.Length; known++)
        {
            var reader = new MessagePackReader(buffer.WrittenSpan[1..]);
            Assert.True(reader.TryReadRecordHeader(required, out int rest) && reader.TrySkipMany(required));
            foreach (char field in optional[..known])
                Assert.True(reader.TryReadAbsent(ref rest) ? field == '0' : field == '1' && reader.TrySkip());
            Assert.True(reader.TryEndRecord(rest));
            Assert.True(reader.TryReadInt32(out int next) && next == 8);
        }
    }

    [Theory]
    [InlineData(false, "C0")]
    [InlineData(true, "92C002")]
    public void ARecordWithoutAnyFieldCanBeNil(bool isPresent, string hex)
    {
        using var buffer = new PooledBuffer();
        var writer = new MessagePackWriter(buffer);
        RecordWriter record = writer.WriteRecordHeaderOrNil();
        record.BeginOptional(isPresent: false);
        if (record.BeginOptional(isPresent))
            writer.WriteInt64(2);
        Assert.Equal(hex, Convert.ToHexString(buffer.WrittenSpan));
    }

    [Theory]
    [InlineData("")]
    [InlineData("C0")]
    [InlineData("910101")]
    [InlineData("9201")]
    [InlineData("DC00010101")]
    [InlineData("810101")]
    public void ARecordNeedsItsRequiredFields(string hex)
    {
        var reader = new MessagePackReader(Convert.FromHexString(hex));
        Assert.False(reader.TryReadRecordHeader(2, out _));
        Assert.Equal(0, reader.Position);
    }

    [Fact]
    public void ATruncatedUnknownFieldIsRejected()
    {
        var reader = new MessagePackReader(Convert.FromHexString("92019201"));
        Assert.True(reader.TryReadRecordHeader(0, out int rest));
        Assert.False(reader.TryEndRecord(rest));
        Assert.Equal(1, reader.Position);
    }
}

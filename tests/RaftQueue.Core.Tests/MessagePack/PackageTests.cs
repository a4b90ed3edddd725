using FsCheck;
using FsCheck.Fluent;
using RaftQueue.TestKit;
using Package = MessagePack;

namespace RaftQueue.MessagePack.Tests;

/// <summary>Checks this writer and reader against the third-party MessagePack package.</summary>
public sealed class PackageTests
{
    private static readonly Config s_config = Config.QuickThrowOnFailure.WithMaxTest(TestRuns.Times(1_000));

    [Fact]
    public void ThePackageReadsThisWritersOutput() =>
        Prop.ForAll(Values.Any.ToArbitrary(), value =>
            {
                var reader = new Package.MessagePackReader(value.Encode());
                return value.Equals(Read(ref reader)) && reader.End;
            })
            .Check(s_config);

    [Fact]
    public void ThisReaderReadsThePackagesOutput() =>
        Prop.ForAll(Values.Any.ToArbitrary(), value =>
            {
                var reader = new MessagePackReader(Encode(value));
                return value.Equals(Value.Read(ref reader)) && reader.IsAtEnd;
            })
            .Check(s_config);

    [Fact]
    public void BothWritersProduceTheSameBytes()
    {
        foreach (Int128 edge in Values.Edges())
            Assert.Equal(Encode(new Value.Integer(edge)), new Value.Integer(edge).Encode());
        foreach (int length in new[] { 65_535, 65_536 })
        {
            Value[] items = [.. Enumerable.Repeat(new Value.Nil(), 2 * length)];
            Value[] values =
            [
                new Value.Text(new string('x', length)),
                new Value.Bytes(new string('0', 2 * length)),
                new Value.List(new Seq<Value>(items[..length])),
                new Value.Map(new Seq<Value>(items)),
            ];
            foreach (Value value in values)
                Assert.Equal(Encode(value), value.Encode());
        }

        Prop.ForAll(Values.Any.ToArbitrary(), value => Encode(value).AsSpan().SequenceEqual(value.Encode())).Check(s_config);
    }

    /// <summary>
    /// RaftQueue's reader must read floats that the third-party MessagePack package wrote. <c>MessagePackWriter</c> has no
    /// method for floats, but clients send them.
    /// </summary>
    [Fact]
    public void ThisReaderReadsFloatsOfThePackage() =>
        Prop.ForAll(ArbMap.Default.ArbFor<double>(), number =>
            {
                using var writer = new Package.MessagePackWriter();
                writer.WriteDouble(number);
                writer.WriteSingle((float)number);
                var reader = new MessagePackReader(writer.ToArray());
                return reader.TryReadDouble(out double whole)
                    && whole.Equals(number)
                    && reader.TryReadDouble(out double single)
                    && single.Equals((float)number)
                    && reader.IsAtEnd;
            })
            .Check(s_config);

    private static byte[] Encode(Value value)
    {
        var writer = new Package.MessagePackWriter();
        Write(ref writer, value);
        byte[] bytes = writer.ToArray();
        writer.Dispose();
        return bytes;
    }

    private static void Write(ref Package.MessagePackWriter writer, Value value)
    {
        switch (value)
        {
            case Value.Nil:
                writer.WriteNil();
                break;
            case Value.Bool flag:
                writer.WriteBoolean(flag.Is);
                break;
            case Value.Integer number when number.Is >= 0:
                writer.WriteUInt64((ulong)number.Is);
                break;
            case Value.Integer number:
                writer.WriteInt64((long)number.Is);
                break;
            case Value.Text text:
                writer.WriteString(text.Is);
                break;
            case Value.Bytes bytes:
                writer.WriteBinary(Convert.FromHexString(bytes.Hex));
                break;
            case Value.List list:
                writer.WriteArrayHeader(list.Items.Count);
                foreach (Value item in list.Items)
                    Write(ref writer, item);
                break;
            case Value.Map map:
                writer.WriteMapHeader(map.Items.Count / 2);
                foreach (Value item in map.Items)
                    Write(ref writer, item);
                break;
            default:
                throw new InvalidOperationException(value.ToString());
        }
    }

    private static Value Read(ref Package.MessagePackReader reader)
    {
        switch (reader.NextMessagePackType)
        {
            case Package.MessagePackType.Nil:
                reader.Skip();
                return new Value.Nil();
            case Package.MessagePackType.Boolean:
                return new Value.Bool(reader.ReadBoolean());
            case Package.MessagePackType.Integer:
                return new Value.Integer(
                    reader.TryPeek(out byte code) && code >= Package.MessagePackCode.Int8
                        ? reader.ReadInt64()
                        : reader.ReadUInt64()
                );
            case Package.MessagePackType.String:
                return new Value.Text(reader.ReadString()!);
            case Package.MessagePackType.Binary:
                return new Value.Bytes(Convert.ToHexString(reader.ReadBinary()));
            case Package.MessagePackType.Array:
                return new Value.List(ReadItems(ref reader, reader.ReadArrayHeader()));
            case Package.MessagePackType.Map:
                return new Value.Map(ReadItems(ref reader, 2 * reader.ReadMapHeader()));
            default:
                throw new InvalidOperationException(reader.NextMessagePackType.ToString());
        }
    }

    private static Seq<Value> ReadItems(ref Package.MessagePackReader reader, int count)
    {
        var items = new Value[count];
        for (int i = 0; i < count; i++)
            items[i] = Read(ref reader);
        return new Seq<Value>(items);
    }
}

namespace RaftQueue.MessagePack.Tests;

/// <summary>A MessagePack value as a tree, so that tests can generate, write, read and compare it.</summary>
public abstract record Value
{
    public sealed record Nil : Value;

    public sealed record Bool(bool Is) : Value;

    /// <summary>An integer from <see cref="long.MinValue"/> to <see cref="ulong.MaxValue"/>.</summary>
    public sealed record Integer(Int128 Is) : Value;

    public sealed record Text(string Is) : Value;

    public sealed record Bytes(string Hex) : Value;

    public sealed record List(Seq<Value> Items) : Value;

    /// <summary>A map, stored as alternating keys and values.</summary>
    public sealed record Map(Seq<Value> Items) : Value;

    public void WriteTo(MessagePackWriter writer)
    {
        switch (this)
        {
            case Nil:
                writer.WriteNil();
                break;
            case Bool value:
                writer.WriteBool(value.Is);
                break;
            case Integer value when value.Is >= 0:
                writer.WriteUInt64((ulong)value.Is);
                break;
            case Integer value:
                writer.WriteInt64((long)value.Is);
                break;
            case Text value:
                writer.WriteString(value.Is);
                break;
            case Bytes value:
                writer.WriteBinary(Convert.FromHexString(value.Hex));
                break;
            case List value:
                writer.WriteArrayHeader(value.Items.Count);
                foreach (Value item in value.Items)
                    item.WriteTo(writer);
                break;
            case Map value:
                writer.WriteMapHeader(value.Items.Count / 2);
                foreach (Value item in value.Items)
                    item.WriteTo(writer);
                break;
            default:
                throw new InvalidOperationException(ToString());
        }
    }

    public byte[] Encode()
    {
        using var buffer = new PooledBuffer();
        WriteTo(new MessagePackWriter(buffer));
        return buffer.WrittenSpan.ToArray();
    }

    public static Value? Read(ref MessagePackReader reader)
    {
        switch (reader.NextType)
        {
            case MessagePackType.Nil:
                return reader.TryReadNil() ? new Nil() : null;
            case MessagePackType.Bool:
                return reader.TryReadBool(out bool flag) ? new Bool(flag) : null;
            case MessagePackType.String:
                return reader.TryReadText(out string? text) ? new Text(text!) : null;
            case MessagePackType.Binary:
                return reader.TryReadBinary(out ReadOnlySpan<byte> bytes) ? new Bytes(Convert.ToHexString(bytes)) : null;
            case MessagePackType.Integer:
                if (reader.TryReadInt64(out long signed))
                    return new Integer(signed);
                return reader.TryReadUInt64(out ulong unsigned) ? new Integer(unsigned) : null;
            case MessagePackType.Array:
                return reader.TryReadArrayHeader(out int count) && ReadItems(ref reader, count) is { } list
                    ? new List(list)
                    : null;
            case MessagePackType.Map:
                return reader.TryReadMapHeader(out int pairs) && ReadItems(ref reader, 2 * pairs) is { } map
                    ? new Map(map)
                    : null;
            default:
                return null;
        }
    }

    private static Seq<Value>? ReadItems(ref MessagePackReader reader, int count)
    {
        var items = new List<Value>();
        for (int i = 0; i < count; i++)
        {
            if (Read(ref reader) is not { } item)
                return null;
            items.Add(item);
        }

        return new Seq<Value>([.. items]);
    }
}

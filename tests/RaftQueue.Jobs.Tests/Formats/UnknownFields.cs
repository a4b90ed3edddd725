using RaftQueue.Jobs.Tests.Support;
using RaftQueue.MessagePack;

namespace RaftQueue.Jobs.Tests.Formats;

/// <summary>Encodes values as a later version might, with a field that this version does not know.</summary>
internal static class UnknownFields
{
    // No record has this many fields, so a value at this position is unknown even if optional fields were omitted before it.
    private const int UnknownPosition = 48;
    private const int UnknownKey = 14;

    // The lists in a job (its dependencies) and in a job view (its attempts, dependencies and dependents), wherever they are.
    private static readonly string[] s_listsInJobs = ["/15/1", "/23", "/30", "/31"];

    public static byte[] Value { get; } = Pack(7, Pack("later", Pack()), null);

    /// <summary>Encodes an array. An item of type <c>byte[]</c> is an encoded value.</summary>
    public static byte[] Pack(params object?[] items) =>
        Command.Encode(
            (in MessagePackWriter writer) =>
            {
                writer.WriteArrayHeader(items.Length);
                foreach (object? item in items)
                    Write(writer, item);
            }
        );

    /// <summary>
    /// Returns one variant of a value for each record and each map with integer keys in it. Every array counts as a record unless
    /// it contains only strings or is declared to be a list, so a new nested record is covered automatically.
    /// </summary>
    /// <param name="lists">The paths of the lists, such as <c>/1/*/4</c>, in which <c>*</c> is any item of a list.</param>
    public static IEnumerable<(string Path, byte[] Encoded)> Variants(byte[] value, string[] lists, string path = "")
    {
        if (WithUnknownKey(value) is { } map)
            yield return (path, map);
        if (ItemsOf(value) is not { } items)
            yield break;
        bool isList =
            lists.Contains(path)
            || s_listsInJobs.Any(suffix => path.EndsWith(suffix, StringComparison.Ordinal))
            || (items.Length > 0 && items.All(item => new MessagePackReader(item).NextType == MessagePackType.String));
        if (!isList)
            yield return (path, Pack([.. items, .. new object?[UnknownPosition - items.Length], Value]));
        for (int i = 0; i < items.Length; i++)
        {
            foreach ((string inner, byte[] item) in Variants(items[i], lists, isList ? $"{path}/*" : $"{path}/{i}"))
                yield return (inner, Pack([.. items[..i], item, .. items[(i + 1)..]]));
        }
    }

    private static byte[][]? ItemsOf(byte[] value)
    {
        var reader = new MessagePackReader(value);
        if (!reader.TryReadArrayHeader(out int count))
            return null;
        byte[][] items = new byte[count][];
        for (int i = 0; i < count; i++)
        {
            Assert.True(reader.TryReadRaw(out ReadOnlySpan<byte> item));
            items[i] = item.ToArray();
        }

        return items;
    }

    private static byte[]? WithUnknownKey(byte[] value)
    {
        var reader = new MessagePackReader(value);
        if (!reader.TryReadMapHeader(out int count) || reader.NextType != MessagePackType.Integer)
            return null;
        byte[] header = Command.Encode((in MessagePackWriter writer) => writer.WriteMapHeader(count + 1));
        return [.. header, UnknownKey, .. Value, .. value[reader.Position..]];
    }

    private static void Write(in MessagePackWriter writer, object? item)
    {
        if (item is null)
            writer.WriteNil();
        else if (item is byte[] encoded)
            writer.WriteRaw(encoded);
        else if (item is string text)
            writer.WriteString(text);
        else
            writer.WriteInt64((int)item);
    }
}

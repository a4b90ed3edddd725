using System.Buffers;
using System.Diagnostics.CodeAnalysis;
using System.Text;
using MessagePack;
using MessagePack.Formatters;
using MessagePack.Resolvers;
using RaftQueue.Primitives;

namespace RaftQueue.Transport;

/// <summary>A message that <see cref="ControlMessageCodec"/> can encode.</summary>
internal interface IControlMessage
{
    /// <summary>
    /// Returns whether the field values are within their bounds. The codec has already checked their presence and types.
    /// </summary>
    bool IsValid();
}

/// <summary>
/// Encodes handshake, goodbye and checkpoint transfer messages as MessagePack arrays of their keyed properties. Later versions
/// may append fields, which earlier versions skip.
/// </summary>
internal static class ControlMessageCodec
{
    private static readonly UTF8Encoding s_utf8 = new(encoderShouldEmitUTF8Identifier: false, throwOnInvalidBytes: true);

    private static readonly MessagePackSerializerOptions s_options = MessagePackSerializerOptions
        .Standard.WithSecurity(MessagePackSecurity.UntrustedData)
        .WithResolver(
            CompositeResolver.Create(
                [
                    new TextFormatter(),
                    new Converter<NodeId, int>(id => id.Value, value => new NodeId(value)),
                    new Converter<Incarnation, ulong>(incarnation => incarnation.Value, value => new Incarnation(value)),
                    new Converter<ShardId, ushort>(shard => shard.Value, value => new ShardId(value)),
                    new Converter<LogIndex, long>(index => index.Value, value => new LogIndex(value)),
                    new Converter<PageName, (int, uint, ulong)>(
                        name => (name.Level, name.Number, name.Hash),
                        value => new PageName(value.Item1, value.Item2, value.Item3)
                    ),
                    new Converter<IReadOnlyList<bool>, byte[]>(
                        flags => [.. flags.Select(flag => flag ? (byte)1 : (byte)0)],
                        bytes => Array.ConvertAll(bytes, value => value == 1)
                    ),
                ],
                [StandardResolverAllowPrivate.Instance]
            )
        );

    public static void Encode<T>(T message, IBufferWriter<byte> output)
        where T : IControlMessage => MessagePackSerializer.Serialize(output, message, s_options);

    /// <summary>
    /// Decodes a message. Returns false unless the input is exactly one array that starts with all of the message's fields, with
    /// the right types and within their bounds.
    /// </summary>
    public static bool TryDecode<T>(ReadOnlyMemory<byte> bytes, [NotNullWhen(true)] out T? message)
        where T : class, IControlMessage
    {
        message = null;
        try
        {
            if (!new MessagePackReader(bytes).TryReadArrayHeader(out int fields) || fields < Fields<T>.Count)
                return false;
            message = MessagePackSerializer.Deserialize<T>(bytes, s_options, out int read);
            return message is not null && read == bytes.Length && message.IsValid();
        }
        catch (MessagePackSerializationException)
        {
            return false;
        }
    }

    private static class Fields<T>
    {
        public static readonly int Count = typeof(T)
            .GetProperties()
            .Count(property => property.IsDefined(typeof(KeyAttribute), inherit: false));
    }

    private sealed class Converter<T, TWire>(Func<T, TWire> write, Func<TWire, T> read) : IMessagePackFormatter<T>
    {
        public void Serialize(ref MessagePackWriter writer, T value, MessagePackSerializerOptions options) =>
            options.Resolver.GetFormatterWithVerify<TWire>().Serialize(ref writer, write(value), options);

        public T Deserialize(ref MessagePackReader reader, MessagePackSerializerOptions options) =>
            read(options.Resolver.GetFormatterWithVerify<TWire>().Deserialize(ref reader, options));
    }

    /// <summary>Strings from peers may be logged, so they must be bounded, valid UTF-8, and free of control characters.</summary>
    private sealed class TextFormatter : IMessagePackFormatter<string>
    {
        public void Serialize(ref MessagePackWriter writer, string value, MessagePackSerializerOptions options) =>
            writer.Write(value);

        public string Deserialize(ref MessagePackReader reader, MessagePackSerializerOptions options)
        {
            if (reader.ReadStringSequence() is { Length: <= Handshake.MaxTextBytes } utf8)
            {
                string text = s_utf8.GetString(utf8);
                if (!text.Any(char.IsControl))
                    return text;
            }

            throw new MessagePackSerializationException("the string is too long or contains control characters");
        }
    }
}

using System.Text;
using RaftQueue.MessagePack;

namespace RaftQueue.Runtime;

/// <summary>Encodes the values of a <see cref="NodeMessageKind.Configuration"/> message as <c>name=value</c> lines.</summary>
internal static class ConfigurationReport
{
    private const int MaxBytes = 64 * 1024;

    public static byte[] Encode(IReadOnlyDictionary<string, string> values)
    {
        using var message = new PooledBuffer();
        NodeMessageCodec.Write(message, NodeMessageKind.Configuration);
        foreach ((string name, string value) in values)
            message.Write(Encoding.UTF8.GetBytes($"{name}={Printable(value)}\n"));
        NodeMessageCodec.EndData(message);
        return message.WrittenSpan.ToArray();
    }

    /// <summary>Returns null if the data is malformed.</summary>
    public static Dictionary<string, string>? Decode(ReadOnlySpan<byte> data)
    {
        if (data.Length > MaxBytes)
            return null;
        var values = new Dictionary<string, string>(StringComparer.Ordinal);
        foreach (string line in Encoding.UTF8.GetString(data).Split('\n', StringSplitOptions.RemoveEmptyEntries))
        {
            if (line.Split('=', 2) is not [var name, var value])
                return null;
            values[name] = Printable(value);
        }

        return values;
    }

    /// <summary>Values reach logs and terminals, so they must not contain control characters.</summary>
    private static string Printable(string value) => string.Concat(value.Select(static c => char.IsControl(c) ? ' ' : c));
}

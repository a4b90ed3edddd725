using System.Globalization;
using System.Text;

namespace RaftQueue.Faktory.Protocol;

/// <summary>Encodes responses in RESP, the Redis serialization protocol.</summary>
internal static class Reply
{
    /// <summary>The maximum length of an error message, which clients display on one line.</summary>
    private const int MaxCharacters = 500;

    public static readonly ReadOnlyMemory<byte> Ok = "+OK\r\n"u8.ToArray();

    /// <summary>The null reply, which means that no job is available.</summary>
    public static readonly ReadOnlyMemory<byte> Null = "$-1\r\n"u8.ToArray();

    public static ReadOnlyMemory<byte> Line(string text) => Encoding.UTF8.GetBytes($"+{text}\r\n");

    public static ReadOnlyMemory<byte> Json(ReadOnlySpan<byte> json) =>
        (byte[])
            [
                .. Encoding.ASCII.GetBytes(string.Create(CultureInfo.InvariantCulture, $"${json.Length}\r\n")),
                .. json,
                .. "\r\n"u8,
            ];

    public static ReadOnlyMemory<byte> Error(string message)
    {
        char[] line = [.. message.Take(MaxCharacters).Select(static letter => char.IsControl(letter) ? ' ' : letter)];
        return Encoding.UTF8.GetBytes($"-ERR {new string(line)}\r\n");
    }
}

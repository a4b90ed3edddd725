using System.Buffers;
using System.Numerics;
using System.Runtime.CompilerServices;
using System.Runtime.Intrinsics;

namespace RaftQueue.Server.Contracts;

/// <summary>
/// Finds the end of a valid JSON value (RFC 8259) faster than <c>Utf8JsonReader</c>, because it produces no tokens or positions.
/// It accepts the same values, and like that reader, it does not check their UTF-8. Callers use the reader to explain an error.
/// </summary>
/// <remarks>Each method returns the offset after what it has skipped, or <see cref="Invalid"/>.</remarks>
internal static class JsonScanner
{
    public const int Invalid = -1;

    private static readonly SearchValues<byte> HexDigits = SearchValues.Create("0123456789abcdefABCDEF"u8);

    /// <summary>Skips the array or object at <paramref name="at"/>, which counts as the first level of nesting.</summary>
    public static int SkipContainer(ReadOnlySpan<byte> json, int at, int maxDepth)
    {
        if (maxDepth == 0 || Peek(json, at) is not ('{' or '['))
            return Invalid;
        char closing = json[at] == '{' ? '}' : ']';
        at = SkipSpace(json, at + 1);
        if (Peek(json, at) == closing)
            return at + 1;
        while (true)
        {
            if (closing == '}')
                at = SkipName(json, at);
            at = Peek(json, at) switch
            {
                '"' => SkipString(json, at),
                '-' => SkipUnsignedNumber(json, at + 1),
                >= '0' and <= '9' => SkipUnsignedNumber(json, at),
                't' => SkipLiteral(json, at, "true"u8),
                'f' => SkipLiteral(json, at, "false"u8),
                'n' => SkipLiteral(json, at, "null"u8),
                _ => SkipContainer(json, at, maxDepth - 1),
            };
            at = SkipSpace(json, at);
            if (Peek(json, at) != ',')
                return Peek(json, at) == closing ? at + 1 : Invalid;
            at = SkipSpace(json, at + 1);
        }
    }

    /// <summary>Returns NUL, which is valid nowhere, outside the text. That also propagates <see cref="Invalid"/>.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static char Peek(ReadOnlySpan<byte> json, int at) => (uint)at < (uint)json.Length ? (char)json[at] : '\0';

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static int SkipSpace(ReadOnlySpan<byte> json, int at)
    {
        while (Peek(json, at) is <= ' ' and (' ' or '\n' or '\r' or '\t'))
            at++;
        return at;
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static int SkipName(ReadOnlySpan<byte> json, int at)
    {
        if (Peek(json, at) != '"')
            return Invalid;
        at = SkipSpace(json, SkipString(json, at));
        return Peek(json, at) == ':' ? SkipSpace(json, at + 1) : Invalid;
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static int SkipLiteral(ReadOnlySpan<byte> json, int at, ReadOnlySpan<byte> literal) =>
        json[at..].StartsWith(literal) ? at + literal.Length : Invalid;

    private static int SkipString(ReadOnlySpan<byte> json, int at)
    {
        for (at++; at != Invalid; at = SkipEscape(json, at))
        {
            at = SkipPlainText(json, at);
            if (Peek(json, at) == '"')
                return at + 1;
        }

        return Invalid;
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static int SkipPlainText(ReadOnlySpan<byte> json, int at)
    {
        for (; at <= json.Length - Vector128<byte>.Count; at += Vector128<byte>.Count)
        {
            Vector128<byte> bytes = Vector128.Create(json.Slice(at, Vector128<byte>.Count));
            Vector128<byte> special =
                Vector128.Equals(bytes, Vector128.Create((byte)'"'))
                | Vector128.Equals(bytes, Vector128.Create((byte)'\\'))
                | Vector128.LessThan(bytes, Vector128.Create((byte)' '));
            if (special.ExtractMostSignificantBits() is not 0 and uint found)
                return at + BitOperations.TrailingZeroCount(found);
        }

        while (Peek(json, at) is >= ' ' and not ('"' or '\\'))
            at++;
        return at;
    }

    private static int SkipEscape(ReadOnlySpan<byte> json, int at) =>
        (Peek(json, at), Peek(json, at + 1)) switch
        {
            ('\\', '"' or '\\' or '/' or 'b' or 'f' or 'n' or 'r' or 't') => at + 2,
            ('\\', 'u') when at + 6 <= json.Length && !json.Slice(at + 2, 4).ContainsAnyExcept(HexDigits) => at + 6,
            _ => Invalid,
        };

    private static int SkipUnsignedNumber(ReadOnlySpan<byte> json, int at)
    {
        at = Peek(json, at) == '0' ? at + 1 : SkipDigits(json, at);
        if (Peek(json, at) == '.')
            at = SkipDigits(json, at + 1);
        if (Peek(json, at) is 'e' or 'E')
            at = SkipDigits(json, Peek(json, at + 1) is '+' or '-' ? at + 2 : at + 1);
        return at;
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static int SkipDigits(ReadOnlySpan<byte> json, int at)
    {
        int end = at;
        while (char.IsAsciiDigit(Peek(json, end)))
            end++;
        return end > at ? end : Invalid;
    }
}

using System.Buffers;
using System.Buffers.Text;
using System.Text;

namespace RaftQueue.Jobs.State;

/// <summary>
/// Evaluates the text conditions of a <see cref="JobFilter"/>. Only the case of ASCII letters is ignored, because the result must
/// be the same on every node and Unicode's case tables change.
/// </summary>
internal sealed class TextMatcher(ShardState state)
{
    private const int EscapeLength = 6; // a backslash, 'u' and four digits

    private static readonly SearchValues<byte> Base64Characters = SearchValues.Create(
        "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/"u8
    );

    private readonly ScratchBuffer _stored = new();
    private readonly ScratchBuffer _converted = new();
    private readonly RunData _run = new(state.Jobs.Blobs);

    /// <summary>The number of stored bytes that have been searched so far, from which callers derive their work.</summary>
    public long SearchedBytes { get; private set; }

    public void TrimBuffers()
    {
        _stored.Trim();
        _converted.Trim();
        _run.Trim();
    }

    public bool Matches(scoped in JobFilter filter, in JobRecord job) =>
        (filter.ErrorContains.IsEmpty || ErrorContains(job, filter.ErrorContains))
        && (filter.PayloadContains.IsEmpty || PayloadContains(job, filter.PayloadContains));

    private bool ErrorContains(in JobRecord job, ReadOnlySpan<byte> text)
    {
        _run.Load(job.Run);
        SearchedBytes += job.Run.IsNone ? 0 : job.Run.Length;
        ReadOnlySpan<byte> error = job.EndedByDependency ? DependencyError.Of(state, job) : _run.LastError;
        Span<byte> copy = _stored.Take(error.Length);
        error.CopyTo(copy);
        return Contains(copy, text);
    }

    /// <summary>
    /// Searches a payload as it is stored. JSON is also searched with a space after each member's colon, as it is usually
    /// displayed, and with its escape sequences decoded.
    /// </summary>
    private bool PayloadContains(in JobRecord job, ReadOnlySpan<byte> text)
    {
        if (job.Payload.IsNone)
            return false;
        Span<byte> payload = _stored.Take(job.Payload.Length);
        state.Jobs.Blobs.Read(job.Payload, payload);
        SearchedBytes += payload.Length;
        if (job.PayloadKind != PayloadKind.Json)
            return Contains(payload, text);
        if (EncodedObjectContains(payload, text) || Contains(payload, text))
            return true;
        if (text.IndexOf(": "u8) >= 0)
        {
            payload = WithSpacesAfterColons(payload);
            if (Contains(payload, text))
                return true;
        }

        return payload.Contains((byte)'\\') && Contains(Unescape(payload), text);
    }

    /// <summary>
    /// Searches the JSON object that a payload holds as a Base64 string, which is how Celery sends a task. Only complete groups
    /// of four characters are decoded, so that the result does not depend on how the runtime validates padding.
    /// </summary>
    private bool EncodedObjectContains(ReadOnlySpan<byte> json, ReadOnlySpan<byte> text)
    {
        if (!json.StartsWith("\"eyJ"u8))
            return false;
        int length = Math.Max(0, json[1..].IndexOfAnyExcept(Base64Characters)) & ~3;
        Span<byte> decoded = _converted.Take(length / 4 * 3);
        Base64.DecodeFromUtf8(json.Slice(1, length), decoded, out _, out _);
        return Contains(Unescape(decoded), text);
    }

    /// <summary>Converts <paramref name="content"/> to lower case in place, and searches it.</summary>
    private static bool Contains(Span<byte> content, ReadOnlySpan<byte> text)
    {
        Span<byte> lower = stackalloc byte[text.Length];
        text.CopyTo(lower);
        ToLower(lower);
        ToLower(content);
        return content.IndexOf(lower) >= 0;
    }

    private static void ToLower(Span<byte> bytes)
    {
        if (Ascii.ToLowerInPlace(bytes, out int done) == OperationStatus.Done)
            return;
        foreach (ref byte each in bytes[done..])
            each |= (byte)((uint)(each - 'A') <= 'Z' - 'A' ? 0x20 : 0);
    }

    private Span<byte> WithSpacesAfterColons(ReadOnlySpan<byte> json)
    {
        Span<byte> spaced = _converted.Take(json.Length + json.Count((byte)':'));
        int length = 0;
        (bool isInString, bool isEscaped) = (false, false);
        for (int i = 0; i < json.Length; i++)
        {
            byte current = spaced[length++] = json[i];
            if (current == ':' && !isInString && !json[(i + 1)..].StartsWith((byte)' '))
                spaced[length++] = (byte)' ';
            isInString ^= current == '"' && !isEscaped;
            isEscaped = current == '\\' && !isEscaped;
        }

        return spaced[..length];
    }

    /// <summary>Decodes the escape sequences in place. An invalid sequence or a lone surrogate is left unchanged.</summary>
    private static Span<byte> Unescape(Span<byte> json)
    {
        int length = 0;
        for (int next = 0; next < json.Length; )
        {
            if (json[next] == '\\' && TryReadEscape(json[next..], out Rune character, out int read))
            {
                length += character.EncodeToUtf8(json[length..]);
                next += read;
            }
            else
            {
                json[length++] = json[next++];
            }
        }

        return json[..length];
    }

    private static bool TryReadEscape(ReadOnlySpan<byte> json, out Rune character, out int length)
    {
        if (json.Length > 1 && "\"\\/bfnrt"u8.IndexOf(json[1]) is var letter and >= 0)
        {
            (character, length) = (new Rune("\"\\/\b\f\n\r\t"[letter]), 2);
            return true;
        }

        (character, length) = (default, EscapeLength);
        if (!TryReadCodeUnit(json, out char first))
            return false;
        if (Rune.TryCreate(first, out character))
            return true;
        length = 2 * EscapeLength;
        return TryReadCodeUnit(json[EscapeLength..], out char second) && Rune.TryCreate(first, second, out character);
    }

    private static bool TryReadCodeUnit(ReadOnlySpan<byte> json, out char unit)
    {
        unit = default;
        if (json.Length < EscapeLength || !json.StartsWith("\\u"u8))
            return false;
        bool isHex = Utf8Parser.TryParse(json[2..EscapeLength], out ushort value, out int digits, 'x') && digits == 4;
        unit = (char)value;
        return isHex;
    }
}

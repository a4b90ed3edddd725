using RaftQueue.JobService;
using RaftQueue.MessagePack;

namespace RaftQueue.Server.Contracts;

/// <summary>
/// Helpers that read and validate the value of one JSON member. An invalid value is skipped and recorded in
/// <see cref="RequestErrors"/> with a message that states the allowed values. A null value counts as absent. The <c>name</c>
/// parameter is the member to report the error at; null means the parser's current path.
/// </summary>
public static class FieldReading
{
    public static long? Integer(scoped ref ValueReader reader, RequestErrors errors, string? name, long min, long max)
    {
        if (reader.TryTakeNull())
            return null;
        if (reader.Kind != ValueKind.Number)
        {
            Reject(ref reader, errors, name, "Must be an integer.");
            return null;
        }

        if (reader.TryTakeInteger(out long value))
        {
            if (value >= min && value <= max)
                return value;
            errors.Add(name, $"Must be an integer from {min} to {max}.");
            return null;
        }

        Reject(ref reader, errors, name, $"Must be an integer from {min} to {max}, without a fraction or exponent.");
        return null;
    }

    /// <summary>Reads a non-negative duration in milliseconds.</summary>
    public static long? Duration(scoped ref ValueReader reader, RequestErrors errors, string? name, long min = 0) =>
        Integer(ref reader, errors, name, min, RequestLimits.MaxDurationMs);

    public static bool? Bool(scoped ref ValueReader reader, RequestErrors errors, string? name)
    {
        if (reader.TryTakeNull())
            return null;
        if (reader.TryTakeBool(out bool value))
            return value;
        Reject(ref reader, errors, name, "Must be true or false.");
        return null;
    }

    /// <summary>Reads any value as JSON text, and records an error if it is too large.</summary>
    public static ReadOnlySpan<byte> Json(scoped ref ValueReader reader, RequestErrors errors, string name, int maxBytes)
    {
        if (!reader.TryTakeJsonText(out ReadOnlySpan<byte> text, out string? reason))
            Reject(ref reader, errors, name, $"It {reason}.");
        else if (text.Length > maxBytes)
            errors.Add(ProblemCode.PayloadTooLarge, name, $"Must be at most {maxBytes} bytes, but is {text.Length}.");
        return text;
    }

    /// <summary>
    /// Reads a string of 1 to <paramref name="maxBytes"/> bytes of UTF-8. Returns an empty span if the value is null or invalid.
    /// </summary>
    public static ReadOnlySpan<byte> String(scoped ref ValueReader reader, RequestErrors errors, string? name, int maxBytes)
    {
        if (!TryTakeText(ref reader, errors, name, out ReadOnlySpan<byte> text))
            return default;
        if (CheckLength(text, maxBytes) is not { } error)
            return text;
        errors.Add(name, error);
        return default;
    }

    /// <summary>Returns an error message unless the text has 1 to <paramref name="maxBytes"/> bytes.</summary>
    public static string? CheckLength(ReadOnlySpan<byte> text, int maxBytes) =>
        text.Length switch
        {
            0 => "Must not be empty.",
            int length when length > maxBytes => $"Must be at most {maxBytes} bytes of UTF-8, but is {length}.",
            _ => null,
        };

    /// <summary>Reads a string of any length. Returns false if the value is null or invalid.</summary>
    public static bool TryTakeText(scoped ref ValueReader reader, RequestErrors errors, string? name, out ReadOnlySpan<byte> text)
    {
        text = default;
        if (reader.TryTakeNull())
            return false;
        if (reader.TryTakeString(out text))
            return true;
        Reject(ref reader, errors, name, reader.Kind == ValueKind.String ? "Must be valid UTF-8." : "Must be a string.");
        return false;
    }

    /// <summary>Like <see cref="TryTakeText"/>, but repairs invalid text, because only people read an error.</summary>
    public static bool TryTakeDiagnostic(
        scoped ref ValueReader reader,
        RequestErrors errors,
        string name,
        out ReadOnlySpan<byte> text
    )
    {
        if (reader.Kind != ValueKind.String)
            return TryTakeText(ref reader, errors, name, out text);
        ReadOnlySpan<byte> value = reader.Peek();
        if (reader.Format == BodyFormat.Json && TextRules.Check(value, out _) is not null)
            return new ValueReader(TextRules.RepairJson(value), BodyFormat.Json).TryTakeString(out text);
        if (reader.TryTakeString(out text))
            return true;
        reader.Skip();
        text = new MessagePackReader(value).TryReadString(out ReadOnlySpan<byte> invalid) ? TextRules.Repair(invalid) : [];
        return true;
    }

    /// <summary>Reads an RFC 3339 time with any offset and returns it in Unix milliseconds.</summary>
    public static long? Time(scoped ref ValueReader reader, RequestErrors errors, string? name)
    {
        if (!TryTakeText(ref reader, errors, name, out ReadOnlySpan<byte> text))
            return null;
        if (CheckTime(text, out long? unixMs) is { } error)
            errors.Add(name, error);
        return unixMs;
    }

    /// <summary>Parses a time into <paramref name="unixMs"/>. Returns an error message, or null on success.</summary>
    public static string? CheckTime(ReadOnlySpan<byte> text, out long? unixMs)
    {
        bool isTime = Rfc3339.TryParse(text, out long time);
        unixMs = isTime ? time : null;
        return isTime ? null : "Must be an RFC 3339 time, such as 2026-01-31T12:00:00Z or 2026-01-31T13:00:00.500+01:00.";
    }

    /// <summary>
    /// Reads a string that must be one of <paramref name="words"/> and returns its index, or null if the value is null or
    /// invalid.
    /// </summary>
    public static int? Choice(scoped ref ValueReader reader, RequestErrors errors, string? name, Fields words)
    {
        if (!TryTakeText(ref reader, errors, name, out ReadOnlySpan<byte> text))
            return null;
        int choice = words.Find(text);
        if (choice >= 0)
            return choice;
        errors.Add(name, $"Must be one of {words}.");
        return null;
    }

    /// <summary>Records an error and skips the value.</summary>
    public static void Reject(scoped ref ValueReader reader, RequestErrors errors, string? name, string detail)
    {
        errors.Add(name, detail);
        reader.Skip();
    }
}

using System.Buffers;
using System.Text;
using System.Text.Unicode;
using RaftQueue.Client;
using RaftQueue.Work;

namespace RaftQueue.Push;

/// <summary>Converts the body of a response into a job's result or error.</summary>
internal static class ResponseBody
{
    private const int MaxErrorLength = 1000;

    /// <summary>More is read than is reported, so that a secret at the end of the reported part is still recognized.</summary>
    private const int MaxErrorBytes = 32 * 1024;

    /// <summary>The work is done, so a body that cannot be stored intact is dropped instead of failing the job.</summary>
    public static async Task<JobOutcome> ReadResultAsync(
        HttpContent content,
        PushTarget target,
        string jobId,
        CancellationToken cancellationToken
    )
    {
        await using Stream stream = await content.ReadAsStreamAsync(cancellationToken);
        ReadOnlyMemory<byte> body = await ReadAsync(stream, WorkRun.MaxResultBytes, cancellationToken);
        // Closing the connection early would abort a route that has not finished its work.
        await stream.CopyToAsync(Stream.Null, cancellationToken);
        if (body.IsEmpty)
            return JobOutcome.Done();
        string? problem =
            body.Length > WorkRun.MaxResultBytes ? "exceeds the result limit of 1 MiB"
            : IsCompressed(content) || !Utf8.IsValid(body.Span) ? "is not uncompressed UTF-8 text"
            : null;
        if (problem is not null)
        {
            Console.Error.WriteLine($"raftqueue: {jobId}: the response {problem} and was discarded");
            return JobOutcome.Done();
        }

        string received = Encoding.UTF8.GetString(body.Span);
        string text = target.RedactResult(received);
        if (text != received)
            Console.Error.WriteLine($"raftqueue: {jobId}: the response repeats a credential of the request, which was redacted");
        JsonText result = JsonText.TryParse(text, out JsonText json, out _) ? json : JsonText.FromString(text);
        return new JobOutcome.Success(result) { FallbackResult = default(JsonText) };
    }

    /// <summary>Returns the start of the body without secrets, or an empty string if it is not text.</summary>
    public static async Task<string> ReadErrorAsync(HttpContent content, PushTarget target, CancellationToken cancellationToken)
    {
        await using Stream stream = await content.ReadAsStreamAsync(cancellationToken);
        string body = Encoding.UTF8.GetString((await ReadAsync(stream, MaxErrorBytes, cancellationToken)).Span);
        // One line keeps the status in the error's headline, and control characters out of the terminal.
        Rune[] start =
        [
            .. target
                .Redact(body)
                .Trim()
                .EnumerateRunes()
                .Take(MaxErrorLength)
                .Select(c => Rune.IsControl(c) ? new Rune(' ') : c),
        ];
        bool isText =
            content.Headers.ContentType?.MediaType?.StartsWith("text/", StringComparison.OrdinalIgnoreCase) == true
            || !start.Contains(Rune.ReplacementChar);
        return isText && !IsCompressed(content) ? string.Concat(start) : "";
    }

    private static bool IsCompressed(HttpContent content) =>
        content.Headers.ContentEncoding.Any(name => !name.Equals("identity", StringComparison.OrdinalIgnoreCase));

    /// <summary>Returns the whole body, or a part that is longer than <paramref name="maxBytes"/>.</summary>
    private static async Task<ReadOnlyMemory<byte>> ReadAsync(Stream stream, int maxBytes, CancellationToken cancellationToken)
    {
        var bytes = new ArrayBufferWriter<byte>();
        while (
            bytes.WrittenCount <= maxBytes && await stream.ReadAsync(bytes.GetMemory(), cancellationToken) is > 0 and int count
        )
            bytes.Advance(count);
        return bytes.WrittenMemory;
    }
}

using System.Text;

namespace RaftQueue.Client.Tests;

/// <summary>A random response that an HTTP/1.1 client must accept.</summary>
internal sealed class RandomResponse
{
    private readonly Random _random;
    private readonly StringBuilder _text = new();
    private bool _allowsBareLineFeeds = true; // Only in the head.

    public RandomResponse(Random random)
    {
        _random = random;
        bool isHttp10 = random.Next(8) == 0;
        while (!isHttp10 && random.Next(5) == 0)
        {
            Line($"HTTP/1.1 {Pick(100, 102, 103)} Wait");
            EndHeaders();
        }

        int status = Pick(200, 200, 201, 204, 304, 404, 429, 503);
        Line($"HTTP/1.{(isHttp10 ? 0 : 1)} {status}{Pick("", " ", " OK", " Two words: é")}");
        string? connection = Pick(null, null, null, "keep-alive", "closed", "close", "x, close ,y");
        if (connection is not null)
            Header("Connection", connection);
        string body = Noise(random.Next(1 << random.Next(17)));
        bool hasBody = status is not (204 or 304);
        bool isChunked = !isHttp10 && random.Next(2) == 0;
        bool hasLength = random.Next(4) < (isChunked ? 1 : 3);
        if (isChunked)
            Header("Transfer-Encoding", "chunked");
        for (int copies = hasLength ? Pick(1, 1, 2) : 0; copies > 0; copies--)
            Header("Content-Length", $"{Pick("", "00")}{body.Length + (isChunked ? 1 : 0)}");
        EndHeaders();
        if (hasBody && isChunked)
            Chunks(body);
        else if (hasBody)
            _text.Append(body);

        Bytes = Encoding.Latin1.GetBytes(_text.ToString());
        EndsWithConnection = hasBody && !isChunked && !hasLength;
        KeepsAlive = !isHttp10 && !EndsWithConnection && connection is null or "keep-alive" or "closed";
    }

    public byte[] Bytes { get; }

    public bool EndsWithConnection { get; }

    public bool KeepsAlive { get; }

    private void Chunks(string body)
    {
        _allowsBareLineFeeds = false;
        for (int start = 0; ; )
        {
            int size = Math.Min(body.Length - start, 1 + _random.Next(1 << _random.Next(16)));
            Line(RandomCase($"{Pick("", "000")}{size:x}{Pick("", "", " ", ";a", " ;a=\"b;c\"")}"));
            if (size == 0)
                break;
            Line(body.Substring(start, size));
            start += size;
        }

        EndHeaders();
    }

    /// <summary>Adds headers that only resemble those that matter, and the empty line.</summary>
    private void EndHeaders()
    {
        while (_random.Next(3) > 0)
        {
            Header(
                Pick("X-Content-Length", "Content-Lengths", "X-Connection", "Via"),
                Pick("7", "close", "chunked", "a\r\n Content-Length: 1", new string('v', 1 + _random.Next(1000)))
            );
        }

        Line("");
    }

    private void Header(string name, string value) =>
        Line(RandomCase($"{name}:{Pick(" ", " ", "", " \t", "\r\n ")}{value}{Pick("", " ")}"));

    private void Line(string text) => _text.Append(text).Append(_allowsBareLineFeeds && _random.Next(4) == 0 ? "\n" : "\r\n");

    private string RandomCase(string text) => Pick(text, text.ToLowerInvariant(), text.ToUpperInvariant());

    private string Noise(int length) => _random.GetString("\r\n\0ÿ0a:;", length);

    private T Pick<T>(params ReadOnlySpan<T> choices) => choices[_random.Next(choices.Length)];
}

using System.Text;

namespace RaftQueue.Client.Tests;

/// <summary>Tests the parser's limits, and the responses whose end would be ambiguous.</summary>
public sealed class ResponseReaderTests
{
    private const string Ok = "HTTP/1.1 200 OK\r\n";
    private const string Chunked = $"{Ok}Transfer-Encoding: chunked\r\n\r\n";

    [Theory]
    [InlineData("HTTP/2.0 200 OK\r\n\r\n")]
    [InlineData("HTTP/1.1 2000\r\n\r\n")]
    [InlineData("HTTP/1.1 101 Switching Protocols\r\n\r\n")]
    [InlineData($"{Ok}Content-Length 1\r\n\r\na")]
    [InlineData($"{Ok}Content-Length: -1\r\n\r\n")]
    [InlineData($"{Ok}Content-Length: 1\0\r\n\r\na")]
    [InlineData($"{Ok}Content-Length: 4294967297\r\n\r\na")]
    [InlineData($"{Ok}Content-Length: 1\r\nContent-Length: 2\r\n\r\nab")]
    [InlineData($"{Ok}Transfer-Encoding: gzip, chunked\r\n\r\n0\r\n\r\n")]
    [InlineData($"{Chunked}ffffffff\r\n\r\n0\r\n\r\n")]
    [InlineData($"{Chunked}1\r\nab\r\n0\r\n\r\n")]
    [InlineData($"{Chunked}\r\n\r\n")]
    public void AMalformedResponseIsRejected(string response) => AssertInvalid(new ResponseReader(StreamOf(response)));

    [Theory]
    [InlineData("", "a", 128)]
    [InlineData("", "HTTP/1.1 100 Continue\r\n\r\n", 128)]
    [InlineData(Ok, "a: b\r\n", 128)]
    [InlineData($"{Chunked}1;", "a", 128)]
    [InlineData($"{Chunked}0\r\n", "a: b\r\n", 128)]
    [InlineData($"{Ok}\r\n", "a", 256)]
    [InlineData($"{Ok}Content-Length: 2000000000\r\n\r\n", "a", 256)]
    [InlineData(Chunked, "8\r\n12345678\r\n", 512)]
    public void AnEndlessResponseIsRejectedAtItsLimit(string start, string repeated, int maxReadKiB)
    {
        using MemoryStream stream = StreamOf(start + string.Concat(Enumerable.Repeat(repeated, (1 << 20) / repeated.Length)));
        AssertInvalid(new ResponseReader(stream, maxResponseBytes: 256 * 1024));
        Assert.InRange(stream.Position, 64 * 1024, maxReadKiB * 1024);
    }

    [Fact]
    public void AConnectionWithSurplusBytesIsNotReused()
    {
        var reader = new ResponseReader(StreamOf($"{Ok}Content-Length: 1\r\n\r\nab"));
        Assert.Equal((200, "a", false), (reader.Read(), Encoding.ASCII.GetString(reader.Body), reader.IsReusable));
    }

    [Fact]
    public void ATakenBodyIsNotOverwritten()
    {
        using var stream = new SplitStream(new Random(0));
        var reader = new ResponseReader(stream);
        ArraySegment<byte> first = Take("a");
        Take("b");
        Assert.Equal("a", Encoding.ASCII.GetString(first));

        ArraySegment<byte> Take(string body)
        {
            stream.Unread = Encoding.ASCII.GetBytes($"{Ok}Content-Length: 1\r\n\r\n{body}");
            reader.Read();
            return reader.TakeBody();
        }
    }

    private static MemoryStream StreamOf(string response) => new(Encoding.ASCII.GetBytes(response));

    private static void AssertInvalid(ResponseReader reader) =>
        Assert.Equal(HttpRequestError.InvalidResponse, Assert.Throws<HttpIOException>(() => reader.Read()).HttpRequestError);
}

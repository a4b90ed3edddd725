using System.Buffers;
using System.Globalization;
using System.Runtime.CompilerServices;
using System.Text;
using RaftQueue.TestKit;

namespace RaftQueue.Client.Tests;

/// <summary>Gives <see cref="ResponseReader"/> random responses. RAFTQUEUE_SEED replays one case.</summary>
public sealed class ResponseFuzzTests
{
    private static readonly string[] Fragments = ["", "\r", "\n", "\r\n", "\0", " ", ":", ",", ";", "-", "99999999", "ffffffff"];

    [Fact]
    public void ValidResponsesAreReadAsHttpClientReadsThem() =>
        ForEachSeed(random =>
        {
            using var stream = new SplitStream(random);
            var reader = new ResponseReader(stream);
            while (reader.IsReusable)
            {
                var response = new RandomResponse(random);
                (int status, byte[] body) = ReadWithHttpClient(response.Bytes);
                stream.Unread = response.Bytes;
                Assert.Equal(status, reader.Read());
                Assert.StartsWith($" {status}", Encoding.Latin1.GetString(reader.Head[8..]), StringComparison.Ordinal);
                Assert.True(body.AsSpan().SequenceEqual(random.Next(2) == 0 ? reader.Body : reader.TakeBody()));
                Assert.Equal(
                    (response.KeepsAlive, response.EndsWithConnection, 0),
                    (reader.IsReusable, stream.HasReadPastEnd, stream.Unread.Length)
                );
            }
        });

    [Fact]
    public void ATruncatedResponseIsNeverAccepted() =>
        ForEachSeed(random =>
        {
            var response = new RandomResponse(random);
            while (response.EndsWithConnection)
                response = new RandomResponse(random);
            int missing = 1 + random.Next(random.Next(2) == 0 ? 8 : response.Bytes.Length);
            using var stream = new SplitStream(random) { Unread = response.Bytes.AsMemory(..^missing) };
            HttpIOException exception = Assert.Throws<HttpIOException>(() => new ResponseReader(stream).Read());
            Assert.Equal(HttpRequestError.ResponseEnded, exception.HttpRequestError);
        });

    [Fact]
    public void ACorruptedResponseIsReadOrRejectedInBoundedMemory() =>
        ForEachSeed(random =>
        {
            byte[] valid = new RandomResponse(random).Bytes;
            for (int i = 0; i < 10; i++)
            {
                byte[] bytes = Mutate(valid, random);
                using var stream = new SplitStream(random) { Unread = bytes };
                var reader = new ResponseReader(stream);
                Exception? exception = Record.Exception(() => Assert.InRange(reader.Read(), 200, 999));
                Assert.True(exception is null || (exception is HttpIOException && !reader.IsReusable), exception?.Message);
                byte[] buffer = reader.TakeBody().Array!;
                Assert.InRange(buffer.Length, 0, Math.Max(16 * 1024, 2 * bytes.Length));
                ArrayPool<byte>.Shared.Return(buffer);
            }
        });

    /// <summary>Replaces a few short ranges, most of them near the start, where the head is.</summary>
    private static byte[] Mutate(byte[] bytes, Random random)
    {
        do
        {
            int start = random.Next(Math.Min(bytes.Length, 64 << random.Next(8)));
            int end = Math.Min(bytes.Length, start + random.Next(4));
            string fragment = random.Next(4) == 0 ? $"{(char)random.Next(256)}" : Fragments[random.Next(Fragments.Length)];
            bytes = [.. bytes.AsSpan(..start), .. Encoding.Latin1.GetBytes(fragment), .. bytes.AsSpan(end..)];
        } while (random.Next(2) == 0);
        return bytes;
    }

    private static (int Status, byte[] Body) ReadWithHttpClient(byte[] bytes)
    {
        using var stream = new SplitStream(new Random(0)) { Unread = bytes };
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false, ConnectCallback = (_, _) => new(stream) });
        using var request = new HttpRequestMessage(HttpMethod.Get, "http://127.0.0.1/");
        using HttpResponseMessage response = http.Send(request);
        using var body = new MemoryStream();
        response.Content.ReadAsStream().CopyTo(body);
        return ((int)response.StatusCode, body.ToArray());
    }

    private static void ForEachSeed(Action<Random> check, [CallerMemberName] string test = "")
    {
        IEnumerable<int> seeds = Environment.GetEnvironmentVariable("RAFTQUEUE_SEED") is { Length: > 0 } text
            ? [int.Parse(text, CultureInfo.InvariantCulture)]
            : Enumerable.Range(Random.Shared.Next(1 << 30), TestRuns.Times(200));
        foreach (int seed in seeds)
        {
            string replay = $"RAFTQUEUE_SEED={seed} dotnet test -c Release tests/RaftQueue.Client.Tests --filter {test}";
            if (Record.Exception(() => check(new Random(seed))) is { } failure)
                Assert.Fail($"Replay: {replay}\n{failure}");
        }
    }
}

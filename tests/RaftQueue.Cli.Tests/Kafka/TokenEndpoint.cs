using System.Buffers.Text;
using System.Net;
using System.Text;

namespace RaftQueue.Kafka.Tests;

/// <summary>An OAuth token endpoint. Its tokens are short-lived, so that librdkafka soon refreshes them.</summary>
internal sealed class TokenEndpoint : IAsyncDisposable
{
    private const int LifetimeSeconds = 10;

    private readonly BrokerListener _listener;
    private volatile HttpStatusCode _status = HttpStatusCode.OK;
    private int _issued;
    private int _failures;

    public TokenEndpoint() => _listener = new BrokerListener(ServeAsync);

    public int Issued => Volatile.Read(ref _issued);

    public int Failures => Volatile.Read(ref _failures);

    /// <summary>The settings of a client that fetches its tokens here.</summary>
    public string Settings =>
        $"""
            security.protocol=sasl_plaintext
            sasl.mechanism=OAUTHBEARER
            sasl.oauthbearer.method=oidc
            sasl.oauthbearer.client.id=ada
            sasl.oauthbearer.client.secret=x
            sasl.oauthbearer.token.endpoint.url=http://127.0.0.1:{_listener.Port}/token

            """;

    public void RespondWith(HttpStatusCode status) => _status = status;

    public ValueTask DisposeAsync() => _listener.DisposeAsync();

    private async Task ServeAsync(Stream client, CancellationToken cancellationToken)
    {
        using var request = new StreamReader(client);
        while (await request.ReadLineAsync(cancellationToken) is { Length: > 0 })
            continue;
        HttpStatusCode status = _status;
        string claims = $$"""{"sub":"ada","exp":{{DateTimeOffset.UtcNow.ToUnixTimeSeconds() + LifetimeSeconds}}}""";
        string body =
            status == HttpStatusCode.OK
                ? $$"""{"access_token":"e30.{{Base64Url.EncodeToString(Encoding.UTF8.GetBytes(claims))}}.x"}"""
                : $$"""{"error":"{{status}}"}""";
        string head = $"HTTP/1.1 {(int)status} {status}\r\nContent-Type: application/json\r\nContent-Length: {body.Length}";
        await client.WriteAsync(Encoding.UTF8.GetBytes($"{head}\r\nConnection: close\r\n\r\n{body}"), cancellationToken);
        Interlocked.Increment(ref status == HttpStatusCode.OK ? ref _issued : ref _failures);
        // Closing a socket with unread data would reset the connection.
        await request.ReadToEndAsync(cancellationToken);
    }
}

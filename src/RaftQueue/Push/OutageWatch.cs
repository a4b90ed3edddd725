using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using RaftQueue.Client;

namespace RaftQueue.Push;

/// <summary>Waits for an unreachable endpoint by opening connections, which needs no job and sends no request.</summary>
internal sealed class OutageWatch(PushTarget target, CancellationToken stop)
{
    public static readonly TimeSpan ConnectTimeout = TimeSpan.FromSeconds(10);

    private static readonly TimeSpan ProbeInterval = TimeSpan.FromSeconds(1);

    private readonly Lock _gate = new();
    private volatile Task _outage = Task.CompletedTask;

    public bool IsDown => !_outage.IsCompleted;

    /// <summary>Reports an outage, unless one is in progress. Thread-safe.</summary>
    public void Begin(string cause)
    {
        lock (_gate)
        {
            if (!IsDown)
                _outage = WaitAsync(cause);
        }
    }

    private async Task WaitAsync(string? cause)
    {
        for (string? reported = null; cause is not null; cause = await ProbeAsync())
        {
            if (cause != reported && !stop.IsCancellationRequested)
                Console.Error.WriteLine($"raftqueue: leasing is paused until {target.Url.Authority} is reachable: {cause}");
            reported = cause;
            await Task.Delay(ProbeInterval, stop);
        }

        Console.Error.WriteLine($"raftqueue: {target.Url.Authority} is reachable again");
    }

    /// <summary>Returns why no connection can be established, or null.</summary>
    private async Task<string?> ProbeAsync()
    {
        using var timeout = new CancellationTokenSource(ConnectTimeout);
        using var connection = new TcpClient();
        try
        {
            await connection.ConnectAsync(target.Url.IdnHost, target.Url.Port, timeout.Token);
            if (target.Url.Scheme != Uri.UriSchemeHttps)
                return null;
            // Requests check the certificate against their Host header.
            string? host = target
                .Headers.FirstOrDefault(header => header.Name.Equals("Host", StringComparison.OrdinalIgnoreCase))
                .Value;
            await using var tls = new SslStream(connection.GetStream());
            var options = new SslClientAuthenticationOptions
            {
                TargetHost = (Uri.TryCreate($"https://{host}", UriKind.Absolute, out Uri? named) ? named : target.Url).IdnHost,
                CertificateChainPolicy = Trust.Only(target.Authorities),
            };
            await tls.AuthenticateAsClientAsync(options, timeout.Token);
            return null;
        }
        catch (Exception failure)
            when (failure is SocketException or IOException or AuthenticationException or OperationCanceledException)
        {
            return timeout.IsCancellationRequested ? "timed out" : failure.GetBaseException().Message;
        }
    }
}

using Microsoft.Extensions.Logging;
using RaftQueue.Server.Observability;

namespace RaftQueue.Server.Hosting;

/// <summary>Reloads a certificate when its files change, and warns once a day when it is about to expire.</summary>
/// <param name="name">The certificate's name in the log.</param>
internal sealed class CertificateWatcher(string name, IRenewableCertificate certificate, ILogger logger)
{
    private static readonly TimeSpan ExpiryWarningPeriod = TimeSpan.FromDays(30);

    private DateTimeOffset _warnedAt;
    private string? _lastError;

    public async Task RunAsync(TimeSpan interval, CancellationToken stopping)
    {
        while (!stopping.IsCancellationRequested)
        {
            Check(DateTimeOffset.UtcNow);
            await Task.Delay(interval, stopping).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    public void Check(DateTimeOffset now)
    {
        try
        {
            if (certificate.TryRenew())
                ServerLog.CertificateRenewed(logger, name, certificate.ExpiresAt);
            _lastError = null;
        }
        catch (SettingsException exception)
        {
            // A missing file fails every check, but is logged only once.
            if (exception.Message != _lastError)
                ServerLog.CertificateNotRenewed(logger, name, exception.Message);
            _lastError = exception.Message;
        }

        if (certificate.ExpiresAt - now < ExpiryWarningPeriod && now - _warnedAt >= TimeSpan.FromDays(1))
        {
            ServerLog.CertificateExpires(logger, name, certificate.ExpiresAt);
            _warnedAt = now;
        }
    }
}

using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using OpenTelemetry.Exporter;
using OpenTelemetry.Metrics;

namespace RaftQueue.Server.Observability;

/// <summary>Sends metrics to the collector that OpenTelemetry's environment variables name.</summary>
public static class OtlpExport
{
    /// <summary>Whether the variables request an export, or one of them is invalid.</summary>
    public static bool IsConfigured => new OtlpSettings() is { IsEnabled: true } or { Invalid.Count: > 0 };

    /// <summary>Applies the variables, adds the exporter if they request it, and logs each new cause of failure.</summary>
    public static MeterProviderBuilder AddLoggedOtlpExporter(this MeterProviderBuilder builder, ILogger logger)
    {
        var settings = new OtlpSettings();
        foreach ((string name, string expected) in settings.Invalid)
            ServerLog.ExportVariableIgnored(logger, name, expected);
        builder.ConfigureServices(services => services.AddSingleton(settings.ForSdk()));
        if (!settings.IsEnabled)
            return builder;
        return builder.AddOtlpExporter(options =>
        {
            if (settings.Endpoint is { } endpoint)
                options.Endpoint = endpoint;
            Func<HttpClient> createClient = options.HttpClientFactory;
            options.HttpClientFactory = () => new HttpClient(new LoggingHandler(createClient(), options, logger));
        });
    }

    /// <summary>
    /// The exporter reports errors only to an event source, which a native executable lacks. This handler wraps the exporter's
    /// own client, which has the configured timeout and certificates.
    /// </summary>
    private sealed class LoggingHandler(HttpClient inner, OtlpExporterOptions options, ILogger logger) : HttpMessageHandler
    {
        private string? _lastError;

        protected override HttpResponseMessage Send(HttpRequestMessage request, CancellationToken cancellationToken) =>
            SendAsync(request, cancellationToken).GetAwaiter().GetResult();

        protected override async Task<HttpResponseMessage> SendAsync(
            HttpRequestMessage request,
            CancellationToken cancellationToken
        )
        {
            // A client rejects a message that another client has begun to send.
            var copy = new HttpRequestMessage(request.Method, request.RequestUri)
            {
                Content = request.Content,
                Version = request.Version,
                VersionPolicy = request.VersionPolicy,
            };
            foreach ((string name, IEnumerable<string> values) in request.Headers)
                copy.Headers.TryAddWithoutValidation(name, values);
            try
            {
                HttpResponseMessage response = await inner.SendAsync(copy, cancellationToken);
                Record(ErrorOf(response));
                return response;
            }
            catch (Exception exception) when (exception is HttpRequestException or OperationCanceledException)
            {
                Record(exception is HttpRequestException ? exception.GetBaseException().Message : "the request timed out");
                throw;
            }
        }

        protected override void Dispose(bool disposing)
        {
            if (disposing)
                inner.Dispose();
            base.Dispose(disposing);
        }

        private static string? ErrorOf(HttpResponseMessage response)
        {
            if (!response.IsSuccessStatusCode)
                return $"HTTP {(int)response.StatusCode}";
            bool isGrpc =
                response.Headers.TryGetValues("grpc-status", out var status)
                || response.TrailingHeaders.TryGetValues("grpc-status", out status);
            return isGrpc && status!.First() is not "0" and var code ? $"gRPC status {code}" : null;
        }

        private void Record(string? error)
        {
            string protocol = options.Protocol == OtlpExportProtocol.HttpProtobuf ? "http/protobuf" : "grpc";
            if (Interlocked.Exchange(ref _lastError, error) != error && error is not null)
                ServerLog.MetricsExportFailed(logger, options.Endpoint.Authority, protocol, error);
        }
    }
}

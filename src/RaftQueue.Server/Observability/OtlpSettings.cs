using System.Globalization;
using Microsoft.Extensions.Configuration;

namespace RaftQueue.Server.Observability;

/// <summary>
/// OpenTelemetry's standard environment variables for the export of metrics. The SDK's exporter ignores the variables that are
/// specific to metrics, and silently replaces an invalid value with its default. Platforms set these variables for every process,
/// so an invalid one is reported and ignored, as the specification requires, and never stops a node.
/// </summary>
internal sealed class OtlpSettings
{
    private const string General = "OTEL_EXPORTER_OTLP_";
    private const string Specific = "OTEL_EXPORTER_OTLP_METRICS_";
    private const string Disabled = "OTEL_SDK_DISABLED";
    private const string Milliseconds = "a positive number of milliseconds";

    private readonly IConfiguration _environment = new ConfigurationBuilder().AddEnvironmentVariables().Build();
    private readonly Dictionary<string, string> _invalid = new(StringComparer.Ordinal);

    public OtlpSettings()
    {
        IsEnabled = ReadIsEnabled();
        if (!IsEnabled)
            return;
        string? protocol = Read(NameOf("PROTOCOL"), "grpc or http/protobuf", static text => text is "grpc" or "http/protobuf");
        Read(NameOf("HEADERS"), "NAME=VALUE pairs, separated by commas", AreHeaders);
        Read(NameOf("COMPRESSION"), "gzip or none", static text => text is "gzip" or "none");
        Read(NameOf("TIMEOUT"), Milliseconds, IsPositive);
        Read("OTEL_METRIC_EXPORT_INTERVAL", Milliseconds, IsPositive);
        Endpoint = ReadEndpoint(isGrpc: protocol != "http/protobuf");
        IsEnabled = !_invalid.ContainsKey(NameOf("ENDPOINT"));
    }

    /// <summary>
    /// The invalid variables, with what each must be. Their values can contain credentials, and must not be logged.
    /// </summary>
    public IReadOnlyDictionary<string, string> Invalid => _invalid;

    /// <summary>Whether metrics are exported. Without a request for that, the exporter would default to localhost.</summary>
    public bool IsEnabled { get; }

    /// <summary>The complete URL for metrics, or null for the protocol's default.</summary>
    public Uri? Endpoint { get; }

    /// <summary>
    /// Returns the variables for the SDK, with the specific ones in place of the general ones. The SDK stays enabled, because it
    /// also produces <c>/metrics</c>.
    /// </summary>
    public IConfiguration ForSdk()
    {
        var overrides = new Dictionary<string, string?>(StringComparer.Ordinal) { [Disabled] = "false" };
        foreach ((string name, string? value) in _environment.AsEnumerable())
        {
            if (name.StartsWith(Specific, StringComparison.Ordinal) && !string.IsNullOrWhiteSpace(value))
                overrides[General + name[Specific.Length..]] = value;
        }

        overrides[$"{General}PROTOCOL"] = Find(NameOf("PROTOCOL"))?.ToLowerInvariant();
        foreach (string name in _invalid.Keys.Where(static name => name != Disabled))
            overrides[name] = overrides[name.Replace(Specific, General, StringComparison.Ordinal)] = "";
        return new ConfigurationBuilder().AddConfiguration(_environment).AddInMemoryCollection(overrides).Build();
    }

    private static bool IsPositive(string text) =>
        int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out int number) && number > 0;

    private static bool AreHeaders(string text) =>
        text.TrimEnd(',').Split(',').All(static pair => pair.IndexOf('=', StringComparison.Ordinal) > 0);

    private static string[] Items(string list) => list.Split(',', StringSplitOptions.TrimEntries);

    private bool ReadIsEnabled()
    {
        if (ReadFlag(Disabled))
            return false;
        string? exporters = Read("OTEL_METRICS_EXPORTER", "otlp, prometheus or none", static list =>
            Items(list).All(static name => name is "otlp" or "prometheus" or "none")
        );
        return exporters is null ? Find(NameOf("ENDPOINT")) is not null : Items(exporters).Contains("otlp");
    }

    private Uri? ReadEndpoint(bool isGrpc)
    {
        string name = NameOf("ENDPOINT");
        if (Find(name) is not { } text)
            return null;
        if (isGrpc && !text.Contains("://", StringComparison.Ordinal))
            text = $"{(ReadFlag(NameOf("INSECURE")) ? "http" : "https")}://{text}";
        if (!Uri.TryCreate(text, UriKind.Absolute, out Uri? url) || url.Scheme is not ("http" or "https"))
        {
            _invalid[name] = "a URL that begins with http:// or https://";
            return null;
        }

        return
            isGrpc
            || name.StartsWith(Specific, StringComparison.Ordinal)
            || url.AbsolutePath.EndsWith("/v1/metrics", StringComparison.Ordinal)
            ? url
            : new UriBuilder(url) { Path = $"{url.AbsolutePath.TrimEnd('/')}/v1/metrics" }.Uri;
    }

    private bool ReadFlag(string name) => Read(name, "true or false", static text => text is "true" or "false") == "true";

    /// <summary>Returns a variable in lowercase, or null if it is not set or is invalid.</summary>
    private string? Read(string name, string expected, Predicate<string> isValid)
    {
        string? value = Find(name)?.ToLowerInvariant();
        if (value is null || isValid(value))
            return value;
        _invalid[name] = expected;
        return null;
    }

    private string NameOf(string option) => (Find(Specific + option) is null ? General : Specific) + option;

    private string? Find(string name) => _environment[name]?.Trim() is { Length: > 0 } value ? value : null;
}

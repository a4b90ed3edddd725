using Microsoft.Extensions.Configuration;
using RaftQueue.Client;
using static RaftQueue.Extensions.Hosting.OptionsReader<RaftQueue.Client.RaftQueueClientOptions>;

namespace RaftQueue.Extensions.Hosting;

/// <summary>
/// Reads a client's settings from configuration. Errors never quote a value or any part of a connection string, because a
/// misplaced token could be anywhere in them.
/// </summary>
internal static class SettingsReader
{
    public const string SectionName = "Aspire:RaftQueue:Client";

    private const string Servers = nameof(RaftQueueClientOptions.Servers);
    private const string ConnectionString = "ConnectionString";

    private static readonly Dictionary<string, Setter> Setters = new(StringComparer.OrdinalIgnoreCase)
    {
        [Servers] = SetServers,
        ["Token"] = Text((settings, value) => settings.Token = value),
        ["CertificateAuthorityFile"] = Text((settings, value) => settings.CertificateAuthorityFile = value),
        ["Source"] = Text((settings, value) => settings.Source = value),
        ["RequestTimeout"] = Duration((settings, value) => settings.RequestTimeout = value),
        ["MaxRetryDuration"] = Duration((settings, value) => settings.MaxRetryDuration = value),
        ["MaxWorkerRetryDuration"] = Duration((settings, value) => settings.MaxWorkerRetryDuration = value),
        ["RetryDelay"] = Duration((settings, value) => settings.RetryDelay = value),
        ["MaxRetryDelay"] = Duration((settings, value) => settings.MaxRetryDelay = value),
        ["DisableHealthChecks"] = Flag((settings, value) => settings.DisableHealthChecks = value),
        ["DisableTracing"] = Flag((settings, value) => settings.DisableTracing = value),
        ["DisableMetrics"] = Flag((settings, value) => settings.DisableMetrics = value),
    };

    private static string KnownNames => $"The settings are {string.Join(", ", Setters.Keys)}.";

    /// <summary>Applies the common section, the subsection with the client's name, and the connection string.</summary>
    public static void Read(IConfiguration configuration, string name, RaftQueueClientOptions settings)
    {
        IConfigurationSection common = configuration.GetSection(SectionName);
        ILookup<bool, IConfigurationSection> children = common.GetChildren().ToLookup(IsSubsection);
        ReadKeys(children[false], settings);
        foreach (IConfigurationSection subsection in children[true])
        {
            // The subsections of other clients are checked too, because a misspelled list looks like one.
            bool isOwn = subsection.Key.Equals(name, StringComparison.OrdinalIgnoreCase);
            RaftQueueClientOptions target = isOwn ? settings : new();
            ReadKeys(subsection.GetChildren(), target);
            if (!isOwn)
                settings.Errors.AddRange(target.Errors);
        }

        if (configuration.GetConnectionString(name) is { } text)
            ReadConnectionString($"ConnectionStrings:{name}", text, settings);
    }

    private static bool IsSubsection(IConfigurationSection child) =>
        !Setters.ContainsKey(child.Key) && string.IsNullOrEmpty(child.Value) && child.GetChildren().Any();

    private static void ReadKeys(IEnumerable<IConfigurationSection> keys, RaftQueueClientOptions settings)
    {
        // The connection string is read last, as the one in ConnectionStrings is.
        foreach (IConfigurationSection key in keys.OrderBy(key => Is(key, ConnectionString)))
        {
            string?[] items = [.. key.GetChildren().Select(item => item.Value)];
            if (!Setters.TryGetValue(key.Key, out Setter? set) && !Is(key, ConnectionString))
                settings.Errors.Add($"{key.Path} is not a setting. {KnownNames}");
            else if (items.Length > 0 && (!Is(key, Servers) || items.Contains(null, StringComparer.Ordinal)))
                settings.Errors.Add($"{key.Path} must be a value, not a section.");
            else if (set is null)
                ReadConnectionString(key.Path, key.Value ?? "", settings);
            else if (set(settings, key.Value is { Length: > 0 } value ? value.Trim() : string.Join(',', items)) is { } rule)
                settings.Errors.Add($"{key.Path} {rule}.");
        }
    }

    private static bool Is(IConfigurationSection key, string name) => key.Key.Equals(name, StringComparison.OrdinalIgnoreCase);

    /// <summary>Reads <c>Key=Value</c> pairs, separated by semicolons. A leading list of addresses needs no key.</summary>
    private static void ReadConnectionString(string path, string text, RaftQueueClientOptions settings)
    {
        HashSet<string> seen = new(StringComparer.OrdinalIgnoreCase);
        foreach ((int index, string part) in Split(text, ';').Index())
        {
            string[] pair = part.Split('=', 2, StringSplitOptions.TrimEntries);
            if (index == 0 && (pair.Length == 1 || pair[0].Contains("://", StringComparison.Ordinal)))
                pair = [Servers, part];
            if (pair.Length == 1 || !Setters.TryGetValue(pair[0], out Setter? set))
                settings.Errors.Add($"Part {index + 1} of {path} is not a known Setting=Value pair. {KnownNames}");
            else if (!seen.Add(pair[0]))
                settings.Errors.Add($"{pair[0]} appears twice in {path}.");
            else if (set(settings, pair[1]) is { } rule)
                settings.Errors.Add($"{pair[0]} in {path} {rule}.");
        }
    }

    private static string[] Split(string text, char separator) =>
        text.Split(separator, StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries);

    private static string? SetServers(RaftQueueClientOptions settings, string text)
    {
        Uri?[] servers =
        [
            .. Split(text, ',').Select(server => Uri.TryCreate(server, UriKind.Absolute, out Uri? uri) ? uri : null),
        ];
        if (!servers.All(ClientOptionsRules.IsServer))
            return $"{ClientOptionsRules.ServersRule}, separated by commas";
        settings.Servers = [.. servers.OfType<Uri>()];
        return null;
    }
}

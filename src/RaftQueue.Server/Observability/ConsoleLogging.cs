using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Console;
using RaftQueue.Server.Hosting;

namespace RaftQueue.Server.Observability;

/// <summary>Configures the node's log. Each <c>Logging</c> setting overrides only the default that it names.</summary>
internal static class ConsoleLogging
{
    private const string TimestampFormat = "yyyy-MM-ddTHH:mm:ss.fffZ";

    /// <exception cref="SettingsException">The formatter or a level is unknown.</exception>
    public static void Configure(ILoggingBuilder logging, IConfigurationSection settings)
    {
        new SettingsSection(settings.GetSection("Console")).Text(
            "FormatterName",
            "simple, json or systemd",
            static name => name.ToLowerInvariant() is "simple" or "json" or "systemd",
            ConsoleFormatterNames.Simple
        );
        CheckLevels(settings);
        logging.AddConfiguration(settings);
        // These defaults precede AddConsole, which binds the settings. Without a formatter name, the console ignores the options
        // of the simple formatter.
        logging.Services.Configure<ConsoleLoggerOptions>(static console => console.FormatterName = ConsoleFormatterNames.Simple);
        logging.Services.Configure<SimpleConsoleFormatterOptions>(static simple =>
        {
            simple.SingleLine = true;
            simple.UseUtcTimestamp = true;
            simple.TimestampFormat = $"{TimestampFormat} ";
            simple.ColorBehavior = LoggerColorBehavior.Disabled;
        });
        logging.Services.Configure<JsonConsoleFormatterOptions>(static json =>
        {
            json.UseUtcTimestamp = true;
            json.TimestampFormat = TimestampFormat;
        });
        logging.AddConsole();
        logging.Services.PostConfigure<LoggerFilterOptions>(static filter => AddFrameworkRules(filter.Rules));
    }

    /// <summary>
    /// The framework reads the levels when it creates the first logger, and its error does not name the setting.
    /// </summary>
    private static void CheckLevels(IConfigurationSection settings)
    {
        foreach ((string path, string? value) in settings.AsEnumerable().Where(static one => !string.IsNullOrEmpty(one.Value)))
        {
            if (path.EndsWith(":LogLevel", StringComparison.OrdinalIgnoreCase))
                throw new SettingsException($"{path} is \"{value}\"; it must be a section, as in {path}:Default.");
            bool isLevel =
                path.Contains(":LogLevel:", StringComparison.OrdinalIgnoreCase)
                || path.EndsWith(":LogToStandardErrorThreshold", StringComparison.OrdinalIgnoreCase);
            if (isLevel && !(Enum.TryParse(value, ignoreCase: true, out LogLevel level) && Enum.IsDefined(level)))
                throw new SettingsException(
                    $"{path} is \"{value}\"; it must be Trace, Debug, Information, Warning, Error, Critical or None."
                );
        }
    }

    /// <summary>
    /// Keeps a default level from enabling ASP.NET Core's entries for every request. A provider's default level overrides all
    /// rules without a provider, so it needs its own rules. They come first, because the last rule for a category wins.
    /// </summary>
    private static void AddFrameworkRules(IList<LoggerFilterRule> rules)
    {
        LoggerFilterRule[] defaults =
        [
            new(providerName: null, categoryName: null, LogLevel.Information, filter: null),
            .. rules.Where(static rule => rule.CategoryName is null),
        ];
        foreach (LoggerFilterRule rule in defaults.Reverse())
        {
            LogLevel? level = rule.LogLevel > LogLevel.Warning ? rule.LogLevel : LogLevel.Warning;
            rules.Insert(0, new LoggerFilterRule(rule.ProviderName, "Microsoft", level, filter: null));
            // At any level, this category would build log data from the headers of every request.
            rules.Insert(0, new(rule.ProviderName, "Microsoft.AspNetCore.Hosting.Diagnostics", LogLevel.None, filter: null));
        }
    }
}

using Microsoft.Extensions.Configuration;

namespace RaftQueue.Server.Hosting;

/// <summary>
/// Loads the configuration in the usual .NET order, with later sources overriding earlier ones: the settings file, environment
/// variables (<c>RaftQueue__NodeId=2</c>), and the command line (<c>--RaftQueue:NodeId=2</c>).
/// </summary>
internal static class ConfigurationSources
{
    /// <summary>Builds the configuration from all sources.</summary>
    /// <param name="args"><c>--config FILE</c> and settings. Any other argument is rejected.</param>
    /// <exception cref="SettingsException">The file cannot be read, or an argument is invalid.</exception>
    public static IConfiguration Build(IReadOnlyList<string> args)
    {
        string? file = null;
        var settings = new List<string>();
        for (int i = 0; i < args.Count; i++)
        {
            string arg = args[i];
            if (arg is "--config")
            {
                file =
                    i + 1 < args.Count
                        ? args[++i]
                        : throw new SettingsException("--config requires the path of a settings file.");
            }
            else if (arg.StartsWith("--config=", StringComparison.Ordinal))
            {
                file = arg["--config=".Length..];
            }
            else if (!arg.StartsWith("--", StringComparison.Ordinal))
            {
                // Do not print the argument if it may be the rest of a secret that contains a space.
                bool isShown = !args.Take(i).Any(SettingsSection.IsSecret);
                throw new SettingsException(
                    $"{(isShown ? $"\"{arg}\"" : "An unnamed argument")} is not a setting; "
                        + $"settings look like --RaftQueue:NodeId=2."
                );
            }
            else
            {
                settings.Add(arg);
                if (arg.Contains('='))
                    continue;
                // AddCommandLine would take the next option as the value, and silently drop a final option without one.
                if (i + 1 == args.Count || args[i + 1].StartsWith("--", StringComparison.Ordinal))
                {
                    throw new SettingsException($"\"{arg}\" has no value; settings look like --RaftQueue:NodeId=2.");
                }

                settings.Add(args[++i]);
            }
        }

        IConfiguration commandLine = new ConfigurationBuilder().AddCommandLine([.. settings]).Build();
        SettingsReader.RejectUnknownSections(commandLine, "the command line");
        IConfiguration overrides = new ConfigurationBuilder().AddEnvironmentVariables().AddConfiguration(commandLine).Build();
        var builder = new ConfigurationBuilder();
        if (file is not null)
            builder.AddConfiguration(ReadFile(file, overrides));
        return builder.AddEnvironmentVariables().AddConfiguration(commandLine).Build();
    }

    private static IConfigurationRoot ReadFile(string file, IConfiguration overrides)
    {
        string path = Path.GetFullPath(file);
        if (!File.Exists(path))
            throw new SettingsException($"--config is \"{path}\", but there is no such file.");
        IConfigurationRoot root;
        try
        {
            root = new ConfigurationBuilder().AddJsonFile(path, optional: false, reloadOnChange: false).Build();
        }
        catch (Exception exception)
            when (exception is InvalidDataException or FormatException or IOException or UnauthorizedAccessException)
        {
            string reason = exception.GetBaseException().Message.ReplaceLineEndings(" ");
            // Remove the quoted text at the start of the parser's message, because it may be a secret.
            if (reason.StartsWith('\''))
                reason = $"The value{reason[(reason.IndexOf("' ", 1, StringComparison.Ordinal) + 1)..]}";
            throw new SettingsException($"--config is \"{file}\", which cannot be read as JSON: {reason}", exception);
        }

        SettingsReader.RejectUnknownSections(root, file);
        RelativePaths.Resolve(root, path, overrides);
        return root;
    }
}

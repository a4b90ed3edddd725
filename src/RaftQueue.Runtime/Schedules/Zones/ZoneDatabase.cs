using System.Diagnostics.CodeAnalysis;
using TimeZoneConverter;

namespace RaftQueue.Runtime;

/// <summary>
/// Finds time zones by their IANA or Windows names, ignoring case. Nothing is cached, so updated files apply at once.
/// Thread-safe.
/// </summary>
/// <param name="directory">The directory of the zone files.</param>
public sealed class ZoneDatabase(string directory)
{
    private static readonly EnumerationOptions IgnoringCase = new() { MatchCasing = MatchCasing.CaseInsensitive };

    /// <summary>This machine's database.</summary>
    public static ZoneDatabase System { get; } =
        new(Environment.GetEnvironmentVariable("TZDIR") is { Length: > 0 } path ? path : "/usr/share/zoneinfo");

    /// <summary>Returns whether a name is that of a file that differs between machines, or that only some of them have.</summary>
    public static bool IsMachineSpecific(string name) =>
        name.TrimStart('/').Split('/')[0].ToLowerInvariant() is "localtime" or "posixrules" or "posix" or "right";

    /// <summary>Finds a zone. Null means UTC. On failure, returns false and a user-facing error message.</summary>
    public bool TryFind(string? name, [NotNullWhen(true)] out ZoneRules? zone, out string error)
    {
        (zone, error) = (null, $"Unknown time zone {name}. Use an IANA name, such as Europe/Berlin.");
        try
        {
            if (name is null || name.Equals("UTC", StringComparison.OrdinalIgnoreCase))
                zone = ZoneRules.Utc;
            else if (OperatingSystem.IsWindows())
                zone = TZConvert.TryGetTimeZoneInfo(name, out TimeZoneInfo? info) ? new WindowsZone(info) : null;
            else if (PathOf(TZConvert.TryWindowsToIana(name, out string? iana) ? iana : name) is { } path)
                (zone, error) = (ZoneFile.Read(File.ReadAllBytes(path)), $"The node's file for {name} is not a valid time zone.");
            else if (!Directory.Exists(directory))
                error = $"The time zone {name} is unknown, because the node has no time zone database. Install tzdata.";
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            error = $"The node cannot read the time zone {name}: {exception.Message}";
        }

        return zone is not null;
    }

    /// <summary>
    /// Returns an IANA name as the database spells it, which all other software accepts, or any other name as it is.
    /// </summary>
    public string SpellingOf(string name) => PathOf(name) is { } path ? Path.GetRelativePath(directory, path) : name;

    private string? PathOf(string name)
    {
        string[] parts = name.Split('/', StringSplitOptions.RemoveEmptyEntries);
        // Without dots and wildcards, a name cannot lead out of the directory or match another name.
        if (!name.All(static c => char.IsAsciiLetterOrDigit(c) || c is '_' or '+' or '-' or '/'))
            return null;
        string? path = Path.Join(directory, name);
        if (File.Exists(path))
            return path;
        path = directory;
        foreach (string part in parts)
            path = Directory.Exists(path)
                ? Directory.EnumerateFileSystemEntries(path, part, IgnoringCase).FirstOrDefault()
                : null;
        return File.Exists(path) ? path : null;
    }
}

using System.Diagnostics;

namespace RaftQueue.Runtime.Tests;

internal static class Zones
{
    public const string SystemDirectory = "/usr/share/zoneinfo";

    public static ZoneRules Find(string name, string directory = SystemDirectory)
    {
        Assert.True(new ZoneDatabase(directory).TryFind(name, out ZoneRules? zone, out string error), error);
        return zone;
    }

    /// <summary>Runs <c>zic</c> or <c>zdump</c>, which come with the C library, and returns the lines of its output.</summary>
    public static string[] RunTool(string program, string directory, params IEnumerable<string> arguments)
    {
        var start = new ProcessStartInfo(program, arguments) { UseShellExecute = false, RedirectStandardOutput = true };
        start.Environment["TZDIR"] = directory;
        using Process process = Process.Start(start)!;
        string output = process.StandardOutput.ReadToEnd();
        process.WaitForExit();
        Assert.Equal(0, process.ExitCode);
        return output.Split('\n', StringSplitOptions.RemoveEmptyEntries);
    }
}

using System.Diagnostics;

namespace RaftQueue.Partition;

/// <summary>Other programs.</summary>
internal static class Tool
{
    /// <summary>Runs one to its end and gives what it printed.</summary>
    /// <exception cref="IOException">It failed.</exception>
    public static string Run(string program, IReadOnlyList<string> arguments, string input = "")
    {
        var start = new ProcessStartInfo(program, arguments) { RedirectStandardInput = true, RedirectStandardOutput = true, UseShellExecute = false };
        using Process process = Process.Start(start)!;
        process.StandardInput.Write(input);
        process.StandardInput.Close();
        string output = process.StandardOutput.ReadToEnd().TrimEnd();
        process.WaitForExit();
        return process.ExitCode == 0 ? output : throw new IOException($"{program} {string.Join(' ', arguments)} ended with {process.ExitCode}. {output}");
    }
}

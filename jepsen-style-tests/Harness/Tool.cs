using System.Diagnostics;

namespace RaftQueue.Harness;

internal static class Tool
{
    /// <summary>Runs a program to completion and returns its output.</summary>
    /// <exception cref="IOException">The program failed.</exception>
    public static string Run(string program, IReadOnlyList<string> arguments, string input = "")
    {
        var start = new ProcessStartInfo(program, arguments)
        {
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            UseShellExecute = false,
        };
        using Process process = Process.Start(start)!;
        process.StandardInput.Write(input);
        process.StandardInput.Close();
        string output = process.StandardOutput.ReadToEnd().TrimEnd();
        process.WaitForExit();
        return process.ExitCode == 0
            ? output
            : throw new IOException($"{program} {string.Join(' ', arguments)} exited with {process.ExitCode}. {output}");
    }
}

using System.Diagnostics;

namespace RaftQueue.Cli.Tests;

/// <summary>Runs <c>raftqueue</c> on a pseudo-terminal, which util-linux's <c>script</c> provides.</summary>
internal static class PseudoTerminal
{
    /// <summary>Returns the exit code and the text on the screen.</summary>
    /// <param name="arguments">The arguments, as they are typed into a shell.</param>
    /// <param name="answer">Called when the command asks. Returns the line to type.</param>
    public static async Task<Run.Result> RunAsync(LocalCluster cluster, string arguments, Func<Task<string>> answer)
    {
        var environment = new Dictionary<string, string>(cluster.Environment) { ["TERM"] = "dumb", ["SHELL"] = "/bin/sh" };
        using Process process = Run.StartProgram("script", environment, ["-qec", $"'{Run.Binary}' {arguments}", "/dev/null"]);
        Task<int> exit = Run.ExitAsync(process);
        string screen = "";
        char[] next = new char[1];
        while (await process.StandardOutput.ReadAsync(next) > 0)
        {
            screen += next[0];
            if (screen.EndsWith("[y/N] ", StringComparison.Ordinal))
                await process.StandardInput.WriteLineAsync(await answer());
        }

        return new Run.Result(await exit, screen.ReplaceLineEndings("\n"), await process.StandardError.ReadToEndAsync());
    }

    public static Task<Run.Result> RunAsync(LocalCluster cluster, string arguments, string answer) =>
        RunAsync(cluster, arguments, () => Task.FromResult(answer));
}

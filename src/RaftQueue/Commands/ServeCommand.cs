using System.CommandLine;
using RaftQueue.Server.Hosting;

namespace RaftQueue.Commands;

/// <summary>Runs one node until it is signaled to stop.</summary>
internal static class ServeCommand
{
    /// <summary>
    /// Makes the node stop when its standard input is closed. This is how the nodes of <c>dev</c> stop when <c>dev</c> exits for
    /// any reason.
    /// </summary>
    public const string StopWithInput = "--stop-with-input";

    /// <summary>How long a node may take to stop after its parent process has exited. After that, the node is aborted.</summary>
    private static readonly TimeSpan OrphanTimeout = TimeSpan.FromSeconds(15);

    /// <summary>Builds the command for the help page only. The server parses the settings itself.</summary>
    public static Command Build() =>
        new(
            "serve",
            "Run one node. Settings can also be given as environment variables (RaftQueue__NodeId=2) or on the command "
                + "line (--RaftQueue:NodeId=2)."
        )
        {
            new Option<string>("--config") { Description = "The settings file.", HelpName = "FILE" },
        };

    public static async Task<int> RunAsync(string[] args)
    {
        using var stop = new CancellationTokenSource();
        if (args.Contains(StopWithInput))
        {
            args = [.. args.Where(arg => arg != StopWithInput)];
            var watcher = new Thread(() => WatchInput(stop)) { IsBackground = true, Name = "stop with input" };
            watcher.Start();
        }

        int code = await RaftQueueServer.RunAsync(args, stop.Token);
        if (code != RaftQueueServer.NeedsRestart)
            return code;
        SelfRestart.Try();
        return ExitCode.Failed;
    }

    private static void WatchInput(CancellationTokenSource stop)
    {
        using Stream input = Console.OpenStandardInput();
        input.CopyTo(Stream.Null);
        stop.Cancel();
        Thread.Sleep(OrphanTimeout);
        Environment.FailFast("The parent process has exited and the node did not stop in time.");
    }
}

using System.CommandLine;
using RaftQueue.Commands;
using RaftQueue.Output;
using Spectre.Console;

namespace RaftQueue.Top;

/// <summary>Shows a live view of the cluster, or a single snapshot if there is no terminal.</summary>
internal static class TopCommand
{
    private const int RedirectedWidth = 200;
    private static readonly TimeSpan Period = TimeSpan.FromSeconds(1);

    public static Command Build() =>
        ClientCommand.Build(
            "top",
            "Show a live view of the queues and their rates, running jobs, and nodes. Press q or Ctrl-C to quit.",
            [],
            RunAsync
        );

    private static async Task<int> RunAsync(ClientCommand run)
    {
        var source = new TopSource(run);
        TopSnapshot first = await source.ReadAsync();
        bool isLive = !Console.IsOutputRedirected && !Console.IsInputRedirected && !run.IsJson;
        if (isLive)
            return await ShowAsync(source, first);

        // Computing rates requires two samples.
        await Task.Delay(Period);
        TopSnapshot snapshot = await source.ReadAsync();
        AnsiConsole.Profile.Width = RedirectedWidth;
        if (run.IsJson)
            JsonLine.Write(snapshot.ToJson());
        else
            AnsiConsole.Write(TopScreen.Draw(snapshot, height: int.MaxValue));
        return ExitCode.Success;
    }

    private static async Task<int> ShowAsync(TopSource source, TopSnapshot snapshot)
    {
        using var signals = new StopSignals();
        // use the alternate screen, so that the terminal's content is restored on exit
        AnsiConsole.Write(new ControlCode("\e[?1049h\e[H"));
        try
        {
            await AnsiConsole
                .Live(TopScreen.Draw(snapshot, Console.WindowHeight))
                .Overflow(VerticalOverflow.Crop)
                .StartAsync(async live =>
                {
                    while (await WaitAsync(signals.Stop))
                    {
                        snapshot = await source.ReadAsync().WaitAsync(signals.Stop);
                        live.UpdateTarget(TopScreen.Draw(snapshot, Console.WindowHeight));
                    }
                });
        }
        catch (OperationCanceledException) when (signals.Stop.IsCancellationRequested)
        {
            // Ctrl-C was pressed during a request.
        }
        finally
        {
            AnsiConsole.Write(new ControlCode("\e[?1049l"));
        }

        return ExitCode.Success;
    }

    /// <summary>Waits until the next refresh. Returns false if the user quits.</summary>
    private static async Task<bool> WaitAsync(CancellationToken stop)
    {
        for (long end = Environment.TickCount64 + (long)Period.TotalMilliseconds; Environment.TickCount64 < end; )
        {
            while (Console.KeyAvailable)
            {
                if (Console.ReadKey(intercept: true).KeyChar is 'q' or 'Q')
                    return false;
            }

            await Task.Delay(50, stop);
        }

        return true;
    }
}

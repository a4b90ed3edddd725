using System.CommandLine;
using RaftQueue.Commands;
using RaftQueue.Output;
using Spectre.Console;

namespace RaftQueue.Top;

/// <summary>Shows a live view of the cluster, or a single snapshot if there is no terminal.</summary>
internal static class TopCommand
{
    private const int WidthInFile = 200;
    private static readonly TimeSpan Period = TimeSpan.FromSeconds(1);

    public static Command Build() => ClientCommand.Build(
        "top", "Show a live view of the queues and their rates, running jobs, and nodes. Press q or Ctrl-C to quit.", [], RunAsync);

    private static async Task<int> RunAsync(ClientCommand run)
    {
        var source = new TopSource(run);
        TopPicture first = await source.ReadAsync();
        bool isLive = !Console.IsOutputRedirected && !Console.IsInputRedirected && !run.IsJson;
        if (isLive) return await ShowAsync(source, first);

        // Computing rates requires two samples.
        await Task.Delay(Period);
        TopPicture picture = await source.ReadAsync();
        AnsiConsole.Profile.Width = WidthInFile;
        if (run.IsJson) JsonLine.Write(picture.ToJson());
        else AnsiConsole.Write(TopScreen.Draw(picture, height: int.MaxValue));
        return ExitCode.Done;
    }

    private static async Task<int> ShowAsync(TopSource source, TopPicture picture)
    {
        using var signals = new StopSignals();
        // use the alternate screen, so that the terminal's content is restored on exit
        AnsiConsole.Write(new ControlCode("\e[?1049h\e[H"));
        try
        {
            await AnsiConsole.Live(TopScreen.Draw(picture, Console.WindowHeight)).Overflow(VerticalOverflow.Crop).StartAsync(async live =>
            {
                while (await WaitAsync(signals.Stop))
                {
                    picture = await source.ReadAsync().WaitAsync(signals.Stop);
                    live.UpdateTarget(TopScreen.Draw(picture, Console.WindowHeight));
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

        return ExitCode.Done;
    }

    /// <summary>Waits until the next refresh. Returns false if the user quits.</summary>
    private static async Task<bool> WaitAsync(CancellationToken stop)
    {
        for (long end = Environment.TickCount64 + (long)Period.TotalMilliseconds; Environment.TickCount64 < end;)
        {
            while (Console.KeyAvailable)
            {
                if (Console.ReadKey(intercept: true).KeyChar is 'q' or 'Q') return false;
            }

            await Task.Delay(50, stop);
        }

        return true;
    }
}

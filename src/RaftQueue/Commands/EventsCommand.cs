using System.CommandLine;
using System.Globalization;
using RaftQueue.Client;
using RaftQueue.Output;

namespace RaftQueue.Commands;

/// <summary>Streams job state changes.</summary>
internal static class EventsCommand
{
    private static readonly Argument<string?> Queue = new("QUEUE") { Description = "Show only events of this queue.", Arity = ArgumentArity.ZeroOrOne };

    public static Command Build() => ClientCommand.Build("events", "Stream job state changes until Ctrl-C is pressed.", [Queue], RunAsync);

    private static async Task<int> RunAsync(ClientCommand run)
    {
        await foreach (JobEvent happened in run.Client.WatchAsync(run.Parsed.GetValue(Queue))) Write(happened, run.IsJson);
        return ExitCode.Done;
    }

    private static void Write(JobEvent happened, bool isJson)
    {
        if (happened.IsGap)
        {
            Colored.WriteError("some events were missed at this point.");
            return;
        }

        string? from = happened.From?.ToString().ToLowerInvariant();
        string? to = happened.To?.ToString().ToLowerInvariant();
        if (isJson) JsonLine.Write(new { job = happened.Job, queue = happened.Queue, from, to, at = Times.Text(happened.At) });
        else Console.Out.WriteLine($"{happened.At.ToLocalTime().ToString("HH:mm:ss.fff", CultureInfo.InvariantCulture)}  {happened.Queue}  {happened.Job}  {from ?? "new"} → {to ?? "deleted"}");
    }
}

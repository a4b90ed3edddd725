using System.CommandLine;
using System.Globalization;
using System.Text.Json.Nodes;
using RaftQueue.Client.Models;
using RaftQueue.Output;

namespace RaftQueue.Commands;

/// <summary>Streams job state changes.</summary>
internal static class EventsCommand
{
    private static readonly Argument<string?> Queue = new("QUEUE")
    {
        Description = "Show only events of this queue.",
        Arity = ArgumentArity.ZeroOrOne,
    };

    public static Command Build() =>
        ClientCommand.Build("events", "Stream job state changes until Ctrl-C is pressed.", [Queue], RunAsync);

    private static async Task<int> RunAsync(ClientCommand run)
    {
        await foreach (
            JobEvent jobEvent in run.Client.Administration.WatchJobsAsync(new() { Queue = run.Parsed.GetValue(Queue) })
        )
            Write(jobEvent, run.IsJson);
        return ExitCode.Success;
    }

    private static void Write(JobEvent jobEvent, bool isJson)
    {
        if (jobEvent.IsGap)
        {
            Colored.WriteError("some events were missed at this point.");
            return;
        }

        string? from = jobEvent.From?.ToString().ToLowerInvariant();
        string? to = jobEvent.To?.ToString().ToLowerInvariant();
        if (isJson)
            JsonLine.Write(
                new JsonObject
                {
                    ["job"] = jobEvent.Job,
                    ["queue"] = jobEvent.Queue,
                    ["from"] = from,
                    ["to"] = to,
                    ["at"] = Times.Text(jobEvent.At),
                }
            );
        else
            Console.Out.WriteLine(
                $"{jobEvent.At.ToLocalTime().ToString("HH:mm:ss.fff", CultureInfo.InvariantCulture)}  {jobEvent.Queue}  "
                    + $"{jobEvent.Job}  {from ?? "new"} → {to ?? "deleted"}"
            );
    }
}

using System.CommandLine;
using RaftQueue.Client;
using RaftQueue.Client.Models;
using RaftQueue.Output;

namespace RaftQueue.Commands;

/// <summary>Prints a job's log.</summary>
internal static class JobLogsCommand
{
    private static readonly Argument<string> Id = new("ID") { Description = "The job's id." };

    public static Command Build() => ClientCommand.Build("logs", "Show what a job's attempts have logged.", [Id], RunAsync);

    private static async Task<int> RunAsync(ClientCommand run)
    {
        string id = run.Parsed.GetValue(Id)!;
        try
        {
            return await run.ShowAsync($"v1/jobs/{Uri.EscapeDataString(id)}/logs", ClientJson.Default.JobLog, Write);
        }
        catch (RaftQueueException exception) when (exception.Code == "job_not_found")
        {
            return JobCommand.NotFound(id);
        }
    }

    private static void Write(JobLog log)
    {
        if (log.Dropped > 0)
            Console.Error.WriteLine($"raftqueue: {log.Dropped} earlier line(s) were dropped");
        else if (log.Lines.Count == 0)
            Console.Error.WriteLine("raftqueue: the job has logged nothing");
        foreach (JobLogLine line in log.Lines)
        {
            ConsoleColor? color = line.Level switch
            {
                "error" or "critical" or "fatal" => ConsoleColor.Red,
                "warning" or "warn" => ConsoleColor.Yellow,
                _ => null,
            };
            Colored.WriteLine(
                Console.Out,
                $"{Times.Text(line.At)} attempt {line.Attempt} ",
                line.Level,
                color,
                $": {line.Message}"
            );
        }
    }
}

using System.CommandLine;
using System.Text.Json.Nodes;
using RaftQueue.Client;
using RaftQueue.Client.Administration;
using RaftQueue.Output;

namespace RaftQueue.Commands;

/// <summary>Counts the jobs that match a filter.</summary>
internal static class JobsCountCommand
{
    public static Command Build()
    {
        var filter = new JobFilterOptions();
        return ClientCommand.Build("count", "Print the number of matching jobs.", filter.Symbols, async run =>
        {
            JobCount count = await CountAsync(run, filter.Read(run.Parsed), action: null);
            return Write(run, count, $"{count.Count}");
        });
    }

    public static async Task<JobCount> CountAsync(ClientCommand run, JobFilter filter, BulkAction? action)
    {
        var progress = new ProgressLine(period: TimeSpan.FromSeconds(10));
        try
        {
            return await JobCounting.RunAsync(run.Client.Api, filter, action, Show, CancellationToken.None);
        }
        finally
        {
            progress.End();
        }

        void Show(int percent)
        {
            if (progress.IsDue)
                progress.Show($"counting: {percent}%");
        }
    }

    public static int Write(ClientCommand run, JobCount count, string text)
    {
        if (run.IsJson)
            JsonLine.Write(new JsonObject { ["count"] = count.Count, ["countedAt"] = Times.Text(count.CountedAt) });
        else
            Console.Out.WriteLine(text);
        return ExitCode.Success;
    }
}

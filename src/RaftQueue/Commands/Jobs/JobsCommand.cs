using System.CommandLine;
using System.Text.Json;
using RaftQueue.Client;
using RaftQueue.Client.Administration;
using RaftQueue.Output;

namespace RaftQueue.Commands;

/// <summary>Lists the jobs that match a filter. Its subcommands count and change them.</summary>
internal static class JobsCommand
{
    private const string ShownFields =
        "queue,type,group,state,reason,limit,attempt,maxAttempts,failures,createdAt,startedAt,finishedAt,movedTo,error,"
        + "tags,payloadPreview";

    public static Command Build()
    {
        var filter = new JobFilterOptions();
        var limit = new Option<int>("--limit")
        {
            Description = "Maximum number of jobs to list.",
            HelpName = "N",
            DefaultValueFactory = _ => 100,
        };
        var newest = new Option<bool>("--newest") { Description = "List the newest jobs first, like --order newest." };
        var order = new Option<string?>("--order")
        {
            Description =
                "oldest (the default), newest, or state: each state's own order, such as the next due or the last failed "
                + "first, which is the fastest.",
            HelpName = "ORDER",
        };
        order.AcceptOnlyFromAmong("oldest", "newest", "state");
        Command command = ClientCommand.Build(
            "jobs",
            "List jobs, oldest first.",
            [.. filter.Symbols, order, newest, limit],
            run =>
            {
                (string? chosen, bool isNewest) = (run.Parsed.GetValue(order), run.Parsed.GetValue(newest));
                if (isNewest && chosen is not null)
                    throw new UsageException("--newest and --order cannot be used together.");
                var options = new ListJobsOptions
                {
                    NewestFirst = isNewest || chosen == "newest",
                    InStateOrder = chosen == "state",
                };
                return ListAsync(run, filter.Read(run.Parsed), options, run.Parsed.GetValue(limit));
            }
        );
        command.Add(JobsCountCommand.Build());
        Add("retry", "retried", BulkAction.Retry, "Retry all matching dead jobs, or end backoffs with --retrying.");
        Add("cancel", "cancelled", BulkAction.Cancel, "Cancel all matching unfinished jobs, or dead ones with --holds-group.");
        Add("delete", "deleted", BulkAction.Delete, "Delete all matching finished jobs.");
        Add("move", "moved", BulkAction.Move, "Move all matching waiting or dead jobs to another queue.");
        Add("return", "returned", BulkAction.Return, "Move all matching dead letters back to the queues in which they died.");
        return command;

        void Add(string name, string done, BulkAction action, string description) =>
            command.Add(new JobsChangeCommand(action, done).Build(name, description));
    }

    private static async Task<int> ListAsync(ClientCommand run, JobFilter filter, ListJobsOptions options, int limit)
    {
        var table = new TextTable("ID", "QUEUE", "TYPE", "CALL", "GROUP", "STATE", "ATTEMPT", "CREATED", "DURATION", "ERROR");
        // During a rolling update, a node of release 1.2.0 would reject these fields.
        string newer = (filter.HoldsGroup ?? filter.HasUnreadMessages) is true ? ",holdsGroup,unreadMessages" : "";
        string fields = run.IsJson ? "" : $"&fields={ShownFields}{newer}";
        string path = $"v1/jobs?limit={Math.Clamp(limit + 1L, 1, 1000)}{options.OrderQuery()}{fields}{filter.ToQuery()}";
        int shown = 0;
        await foreach (JsonElement job in run.ListAsync(path, "jobs"))
        {
            if (++shown > limit)
                break;
            if (run.IsJson)
                JsonLine.Write(job);
            else
                Add(table, job.Deserialize(ClientJson.Default.JobInfo)!, PreviewOf(job));
        }

        if (!run.IsJson)
            table.Write("No jobs.");
        if (shown > limit)
            Console.Error.WriteLine("raftqueue: more jobs match; use --limit to list more.");
        return ExitCode.Success;
    }

    private static string? PreviewOf(JsonElement job) =>
        job.TryGetProperty("payloadPreview", out JsonElement preview) ? preview.GetString() : null;

    private static string RemarkOn(JobInfo job) =>
        job switch
        {
            { MovedTo: { } there } => $", now in {there.Queue}",
            { Limit: { } limit } => $", held back by {limit}",
            { State: JobState.Blocked, Reason: "predecessor" } => ", after an earlier version",
            { HoldsGroup: true } => ", holds its group",
            { UnreadMessages: > 0 and var count } => $", {Words.Count(count, "unread message")}",
            _ => "",
        };

    private static void Add(TextTable table, JobInfo job, string? preview)
    {
        (string? name, string? call) = HangfireJobs.Describe(job, preview);
        table.Add(
            job.Id,
            job.Queue,
            job.Type ?? "",
            (name ?? call ?? "").ReplaceLineEndings(" "),
            job.Group ?? "",
            new Cell(JobCommand.StateName(job.State) + RemarkOn(job), JobCommand.Color(job.State)),
            HangfireJobs.AttemptOfLimit(job),
            Durations.Approximate(DateTimeOffset.UtcNow - job.CreatedAt) + " ago",
            (job.State == JobState.Leased ? DateTimeOffset.UtcNow : job.FinishedAt) - job.StartedAt is { } duration
            && job is { State: JobState.Leased or JobState.Succeeded } or { Reason: "attempts" or "nacked" }
                ? Durations.Approximate(duration)
                : "",
            JobService.ErrorHeadline.Of(job.Error ?? "")
        );
    }
}

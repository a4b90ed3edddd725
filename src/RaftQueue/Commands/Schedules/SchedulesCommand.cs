using System.CommandLine;
using System.Text.Json;
using RaftQueue.Client;
using RaftQueue.Client.Administration;
using RaftQueue.Client.Models;
using RaftQueue.Output;

namespace RaftQueue.Commands;

/// <summary>Lists schedules. Its subcommands show and change one.</summary>
internal static class SchedulesCommand
{
    private const int PageSize = 1000;

    public static readonly Argument<string> Name = new("NAME") { Description = "The schedule's name." };

    public static readonly Option<ScheduleCondition?> IfMatch = new("--if-match")
    {
        Description = "Fail unless the schedule still has this ETag, which 'raftqueue schedules show' prints. * matches any.",
        HelpName = "ETAG",
        CustomParser = static result =>
        {
            string text = result.Tokens.Single().Value;
            try
            {
                return text == "*" ? ScheduleCondition.IfExists : ScheduleCondition.IfMatch(text.Trim('"'));
            }
            catch (ArgumentException)
            {
                result.AddError($"\"{text}\" is not an ETag; use the one that 'raftqueue schedules show' prints.");
                return null;
            }
        },
    };

    private static readonly Option<string?> Prefix = new("--prefix")
    {
        Description = "List only the schedules whose names begin with this text.",
        HelpName = "TEXT",
    };

    private static readonly Option<string?> Queue = new("--queue")
    {
        Description = "List only the schedules of this queue.",
        HelpName = "QUEUE",
    };

    private static readonly Option<int?> Limit = new("--limit")
    {
        Description = "Maximum number of schedules to list. Default: all.",
        HelpName = "N",
    };

    public static Command Build()
    {
        Command command = ClientCommand.Build(
            "schedules",
            "List the recurring schedules and their next run times.",
            [Prefix, Queue, Limit],
            ListAsync
        );
        command.Add(ScheduleSetCommand.Build());
        command.Add(ClientCommand.Build("show", "Show a schedule.", [Name], ShowAsync));
        Add("run", "Enqueue the schedule's job now.", RunAsync);
        command.Add(ScheduleBackfillCommand.Build());
        Add("pause", "Pause a schedule, so that it creates no jobs until it is resumed.", static async (run, condition) =>
            await ConfirmAsync(run, await run.Client.Administration.PauseScheduleAsync(NameOf(run), condition))
        );
        Add("resume", "Resume a paused schedule.", static async (run, condition) =>
            await ConfirmAsync(run, await run.Client.Administration.ResumeScheduleAsync(NameOf(run), condition))
        );
        Add("delete", "Delete a schedule. The jobs that it has created are kept.", static async (run, condition) =>
            await run.Client.Administration.DeleteScheduleAsync(NameOf(run), condition) ? ExitCode.Success : NotFound(run)
        );
        return command;

        void Add(string name, string description, Func<ClientCommand, ScheduleCondition?, Task<int>> write) =>
            command.Add(ClientCommand.Build(name, description, [Name, IfMatch], run => write(run, run.Parsed.GetValue(IfMatch))));
    }

    /// <summary>Confirms a change by printing a summary, or the whole schedule with <c>--json</c>.</summary>
    /// <param name="schedule">The changed schedule, or null if it does not exist.</param>
    public static async Task<int> ConfirmAsync(ClientCommand run, ScheduleInfo? schedule) =>
        schedule is null
            ? NotFound(run)
            : await run.ConfirmAsync(PathOf(run), schedule, ClientJson.Default.ScheduleInfo, ScheduleText.WriteSummary);

    public static string NameOf(ClientCommand run) => run.Parsed.GetValue(Name)!;

    public static int NotFound(ClientCommand run) => ExitCode.Fail($"there is no schedule {NameOf(run)}.");

    private static string PathOf(ClientCommand run) => ApiRequest.SchedulePath(NameOf(run));

    /// <summary>Prints each page when it arrives, so that memory does not grow with the number of schedules.</summary>
    private static async Task<int> ListAsync(ClientCommand run)
    {
        int limit = run.Parsed.GetValue(Limit) ?? int.MaxValue;
        if (limit < 1)
            throw new UsageException("--limit must be at least 1.");
        string query = new ScheduleFilter { Prefix = run.Parsed.GetValue(Prefix), Queue = run.Parsed.GetValue(Queue) }.ToQuery();
        List<ScheduleInfo> rows = [];
        long found = 0;
        string path = $"v1/schedules?limit={Math.Min(limit + 1L, PageSize)}{query}";
        await foreach (JsonElement schedule in run.ListAsync(path, "schedules"))
        {
            if (++found > limit)
                break;
            if (run.IsJson)
                JsonLine.Write(schedule);
            else
                rows.Add(schedule.Deserialize(ClientJson.Default.ScheduleInfo)!);
            if (rows.Count == PageSize)
            {
                ScheduleText.WriteTable(rows);
                rows.Clear();
            }
        }

        ScheduleText.WriteTable(rows);
        if (found > limit)
            Console.Error.WriteLine("raftqueue: more schedules match; use --limit to list more.");
        else if (found == 0 && !run.IsJson)
            Console.Error.WriteLine(
                query.Length > 0 ? "No schedules match." : "No schedules yet. Create one with 'raftqueue schedules set'."
            );
        return ExitCode.Success;
    }

    private static async Task<int> ShowAsync(ClientCommand run)
    {
        try
        {
            return await run.ShowAsync(PathOf(run), ClientJson.Default.ScheduleInfo, ScheduleText.Write);
        }
        catch (RaftQueueException exception) when (exception.Code == "schedule_not_found")
        {
            return NotFound(run);
        }
    }

    private static async Task<int> RunAsync(ClientCommand run, ScheduleCondition? condition)
    {
        if (await run.Client.Administration.RunScheduleAsync(NameOf(run), condition) is not { } job)
            return NotFound(run);
        EnqueueCommand.Write(job, run.IsJson);
        if (job.Duplicate && !run.IsJson)
            Console.Error.WriteLine($"raftqueue: no job was added, because job {job.Id} holds the schedule's unique key.");
        return ExitCode.Success;
    }
}

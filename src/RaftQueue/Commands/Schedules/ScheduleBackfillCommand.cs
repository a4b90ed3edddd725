using System.CommandLine;
using System.Text.Json.Nodes;
using RaftQueue.Client;
using RaftQueue.Client.Administration;
using RaftQueue.Output;

namespace RaftQueue.Commands;

/// <summary>Enqueues past occurrences of a schedule. On a terminal, it lists them and asks first.</summary>
internal static class ScheduleBackfillCommand
{
    private const string Warning = "Occurrences that have already run are repeated.";

    private static readonly Option<ScheduleTime?> From = ScheduleTime.Option(
        "--from",
        "The earliest time of an occurrence.",
        isRemovable: false
    );

    private static readonly Option<ScheduleTime?> To = ScheduleTime.Option(
        "--to",
        "The end of the range, which is excluded and must not be in the future.",
        isRemovable: false
    );

    private static readonly Option<string?> Key = new("--idempotency-key")
    {
        Description = "Makes retries safe: repeating the command with the same key and times enqueues no duplicates.",
        HelpName = "KEY",
    };

    private static readonly Option<bool> Yes = new("--yes") { Description = "Do not list the times and ask on a terminal." };
    private static readonly Option<bool> DryRun = new("--dry-run") { Description = "Only list the times." };

    public static Command Build() =>
        ClientCommand.Build(
            "backfill",
            $"Enqueue a job for each occurrence in a past range, at most 1,000. {Warning}",
            [SchedulesCommand.Name, From, To, SchedulesCommand.IfMatch, Key, Yes, DryRun],
            RunAsync
        );

    private static async Task<int> RunAsync(ClientCommand run)
    {
        string name = SchedulesCommand.NameOf(run);
        (ScheduleTime from, ScheduleTime to) = (run.Parsed.GetValue(From)!, run.Parsed.GetValue(To)!);
        if (run.Parsed.GetValue(Key) is not null && to.Text == "now")
            throw new UsageException("--idempotency-key needs a fixed time for --to, because a repetition has another 'now'.");

        // Reading the schedule needs the read role, so it is done only for its zone.
        string? zone = from.IsWallTime || to.IsWallTime ? (await run.Client.GetScheduleAsync(name))?.TimeZone : null;
        var options = new BackfillOptions
        {
            DryRun = run.Parsed.GetValue(DryRun),
            Condition = run.Parsed.GetValue(SchedulesCommand.IfMatch),
            IdempotencyKey = run.Parsed.GetValue(Key),
        };
        if (!options.DryRun && Question.CanAsk && !run.Parsed.GetValue(Yes))
        {
            Backfill? preview = await SendAsync(options with { DryRun = true });
            if (preview is not { Jobs.Count: > 0 })
                return Report(run, preview);
            WriteTimes(Console.Error, preview);
            if (!Question.IsConfirmed($"{Warning} Enqueue {Words.Count(preview.Jobs.Count, "job")} of {name}?"))
                return ExitCode.Fail("nothing was changed.");

            // The same range and the same definition give the occurrences that were listed.
            options = options with { Condition = ScheduleCondition.IfMatch(preview.ETag) };
        }

        return Report(run, await SendAsync(options));

        Task<Backfill?> SendAsync(BackfillOptions chosen) =>
            run.Client.Administration.BackfillScheduleAsync(name, from.In(zone)!.Value, to.In(zone)!.Value, chosen);
    }

    private static int Report(ClientCommand run, Backfill? backfill)
    {
        if (backfill is null)
            return SchedulesCommand.NotFound(run);
        if (run.IsJson)
        {
            JsonLine.Write(
                new JsonObject { ["jobs"] = new JsonArray([.. backfill.Jobs.Select(JsonOf)]), ["etag"] = backfill.ETag }
            );
            return ExitCode.Success;
        }

        WriteTimes(Console.Out, backfill);
        string jobs = Words.Count(backfill.Jobs.Count, "job");
        Console.Error.WriteLine(
            backfill.Jobs.Count == 0 ? "The schedule has no occurrence in this range."
            : run.Parsed.GetValue(DryRun) ? $"{jobs} would be enqueued. {Warning}"
            : $"{jobs} enqueued. {Warning}"
        );
        return ExitCode.Success;
    }

    private static JsonNode JsonOf(BackfillJob job)
    {
        var json = new JsonObject { ["scheduledFor"] = Times.Text(job.ScheduledFor) };
        if (job.Id is not null)
            json["id"] = job.Id;
        return json;
    }

    private static void WriteTimes(TextWriter writer, Backfill backfill)
    {
        foreach (BackfillJob job in backfill.Jobs)
            writer.WriteLine($"{job.Id} {ScheduleText.LocalAndUtc(job.ScheduledFor)}".TrimStart());
    }
}

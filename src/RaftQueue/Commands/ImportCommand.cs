using System.CommandLine;
using System.Text.Json.Nodes;
using RaftQueue.Client;
using RaftQueue.Import;
using RaftQueue.Output;
using RaftQueue.Primitives;
using RaftQueue.Runtime;

namespace RaftQueue.Commands;

/// <summary>
/// Imports the jobs of another queue system from its Redis. The Redis client library is loaded only when this command runs.
/// </summary>
internal static class ImportCommand
{
    private static readonly Argument<string> Source = new Argument<string>("SOURCE")
    {
        Description =
            "The system to import from: sidekiq, resque, celery, rq or bullmq. Tested with Sidekiq 6.4.1, Celery 5.2.6 and "
            + "5.6.3, RQ 1.13.0 and 2.4.1, and BullMQ 6.9.0. For Resque or another version, check a trial import first.",
    }.AcceptOnlyFromAmong("sidekiq", "resque", "celery", "rq", "bullmq");

    private static readonly Argument<string?> Address = new("ADDRESS")
    {
        Description =
            "The Redis address: redis://[[USER]:PASSWORD@]HOST[:PORT][/DB], or rediss:// for TLS. "
            + "If it contains a password, prefer REDIS_URL, because other users of this machine can read command lines.",
        Arity = ArgumentArity.ZeroOrOne,
    };

    private static readonly Option<string[]> Queues = new("--queue")
    {
        Description = "Import only the jobs of this queue. Can be repeated.",
        HelpName = "NAME",
    };

    private static readonly Option<string?> Prefix = new("--prefix")
    {
        Description =
            "The application's key prefix: that of BullMQ or RQ, Celery's global_keyprefix, or a Sidekiq or Resque namespace.",
        HelpName = "TEXT",
    };

    private static readonly Option<bool> Delete = new("--delete")
    {
        Description = "Delete each job from Redis once the cluster has it. By default, jobs are only copied.",
    };

    private static readonly Option<bool> DryRun = new("--dry-run")
    {
        Description = "Only count the jobs that would and would not be imported.",
    };

    private static readonly Option<bool> Force = new("--force")
    {
        Description = "Import even if Redis still lists active workers. Use this only if they are dead.",
    };

    public static Command Build() =>
        ClientCommand.Build(
            "import",
            "Import Sidekiq, Resque, Celery, RQ or BullMQ jobs from Redis.",
            [Source, Address, Queues, Prefix, Delete, DryRun, Force],
            RunAsync
        );

    private static async Task<int> RunAsync(ClientCommand run)
    {
        ParseResult parsed = run.Parsed;
        string source = parsed.GetValue(Source)!;
        string? address = parsed.GetValue(Address) ?? Environment.GetEnvironmentVariable("REDIS_URL");
        RedisAddress redis = RedisAddress.Parse(address ?? "")
            ?? throw new UsageException(
                $"ADDRESS is {(address is null ? "missing" : "invalid")}; pass a URL such as redis://127.0.0.1:6379/0, "
                    + $"or set REDIS_URL."
            );
        string? prefix = parsed.GetValue(Prefix);
        await using Importer importer = await Importer.ConnectAsync(source, redis, prefix);
        var progress = new ProgressLine(TimeSpan.FromSeconds(10));
        var options = new ImportOptions
        {
            Occurrences = OccurrencesOf,
            Queues = parsed.GetValue(Queues) ?? [],
            Delete = parsed.GetValue(Delete),
            DryRun = parsed.GetValue(DryRun),
            OnProgress = (seen, all) =>
            {
                if (progress.IsDue)
                    progress.Show($"{seen} of {Words.Count(all, "job")} …");
            },
        };
        if (!options.DryRun)
        {
            if (!options.Delete && !importer.CanCopy)
                throw new UsageException($"{source} jobs have no ids, so they can only be moved, not copied; use --delete.");
            if (!parsed.GetValue(Force) && await importer.FindWorkerAsync() is { } worker)
                return ExitCode.Fail(
                    $"{worker} is still running and would process the same jobs. Stop all {source} workers first, "
                        + $"or use --force if it is dead."
                );
        }

        try
        {
            ImportReport report = await importer.RunAsync(run.Client, options);
            progress.End();
            WriteCounts(report, run.IsJson);
            WriteMessages(report, options);
            return report.IsComplete ? ExitCode.Success : ExitCode.Failed;
        }
        finally
        {
            progress.End();
        }
    }

    /// <summary>Evaluates a cron schedule with the server's code, so that a dry run needs no request to the cluster.</summary>
    private static IEnumerable<DateTimeOffset> OccurrencesOf(NewSchedule schedule, DateTimeOffset after)
    {
        Jobs.DayMatch days = schedule.DayMatch == DayMatch.Both ? Jobs.DayMatch.Both : Jobs.DayMatch.Either;
        if (
            !ZoneDatabase.System.TryFind(schedule.TimeZone, out ZoneRules? zone, out _)
            || !Cron.TryParse(schedule.Cron!, days, zone, out Cron? cron, out _)
        )
            yield break;
        for (long? time = cron.Next(after.ToUnixTimeMilliseconds()); time is { } next; time = cron.Next(next))
            yield return DateTimeOffset.FromUnixTimeMilliseconds(next);
    }

    private static void WriteCounts(ImportReport report, bool json)
    {
        var table = new TextTable(
            "QUEUE",
            "WAITING",
            "SCHEDULED",
            "RETRYING",
            "DEAD",
            "SCHEDULES",
            "ALREADY IMPORTED",
            "NOT MOVED"
        );
        foreach ((string queue, QueueTally tally) in report.Queues)
        {
            long staying = tally.Skipped.Values.Sum(static jobs => jobs.Count);
            long[] moved = [.. Enum.GetValues<JobKind>().Select(kind => tally[kind])];
            if (json)
            {
                JsonArray reasons = tally.Skipped.ToJsonArray(static jobs => new JsonObject
                {
                    ["reason"] = jobs.Key,
                    ["count"] = jobs.Value.Count,
                    ["firstId"] = jobs.Value.FirstId,
                });
                JsonLine.Write(
                    new JsonObject
                    {
                        ["queue"] = queue,
                        ["waiting"] = tally[JobKind.Waiting],
                        ["scheduled"] = tally[JobKind.Scheduled],
                        ["retrying"] = tally[JobKind.Retrying],
                        ["dead"] = tally[JobKind.Dead],
                        ["schedules"] = tally.Schedules,
                        ["alreadyImported"] = tally.AlreadyImported,
                        ["notMoved"] = reasons,
                        ["notCarriedOver"] = tally.Dropped.ToJsonArray(static jobs => new JsonObject
                        {
                            ["property"] = jobs.Key,
                            ["count"] = jobs.Value.Count,
                            ["firstId"] = jobs.Value.FirstId,
                        }),
                        ["paused"] = tally.IsPaused,
                        ["renamedTo"] = tally.RenamedTo,
                    }
                );
            }

            Cell notMoved = Cell.NonZero(staying) with { Color = ConsoleColor.Yellow };
            table.Add([
                queue,
                .. moved.Select(Cell.NonZero),
                Cell.NonZero(tally.Schedules),
                Cell.NonZero(tally.AlreadyImported),
                notMoved,
            ]);
        }

        if (json)
        {
            foreach (UnreadData data in report.Unread)
                JsonLine.Write(new JsonObject { ["key"] = data.Key, [data.MayBeWork ? "notRead" : "ignored"] = data.Content });
        }
        else
        {
            table.Write(report.IsComplete ? "No jobs found." : "No jobs imported.");
        }
    }

    private static void WriteMessages(ImportReport report, ImportOptions options)
    {
        foreach ((string queue, QueueTally tally) in report.Queues)
        {
            foreach ((string reason, AffectedJobs jobs) in tally.Skipped)
                Colored.WriteError($"{queue}: {Words.Count(jobs.Count, "job")} not moved, for example {jobs.FirstId}: {reason}");
            foreach ((string property, AffectedJobs jobs) in tally.Dropped)
                Console.Error.WriteLine(
                    $"{queue}: not carried over for {Words.Count(jobs.Count, "job")}, for example {jobs.FirstId}: {property}"
                );
            if (tally.RenamedTo is not null)
                Console.Error.WriteLine($"{queue} is named {tally.RenamedTo} in the cluster");
            if (tally.IsPaused)
                Console.Error.WriteLine($"{queue} is paused in Redis, so the import also pauses it in the cluster");
            if (tally.HasPriorities && !options.DryRun)
                Console.Error.WriteLine($"{queue} uses priorities (9 runs first); set a priority on new jobs too");
        }

        foreach (UnreadData data in report.Unread)
        {
            if (data.MayBeWork)
                Colored.WriteError($"not read: {data.Key} holds {data.Content}");
            else
                Console.Error.WriteLine($"ignored: {data.Key} holds {data.Content}");
        }
    }
}

using System.CommandLine;
using RaftQueue.Import;
using RaftQueue.Output;

namespace RaftQueue.Commands;

/// <summary>
/// Imports the jobs of another queue system from its Redis. The Redis client library is loaded only when this command runs.
/// </summary>
internal static class ImportCommand
{
    private static readonly Argument<string> Source = new Argument<string>("SOURCE")
    {
        Description = "The system to import from: sidekiq, resque, celery, rq or bullmq.",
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
            [Source, Address, Queues, Delete, DryRun, Force],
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
        await using Importer importer = await Importer.ConnectAsync(source, redis);
        var progress = new ProgressLine(TimeSpan.FromSeconds(10));
        var options = new ImportOptions
        {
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
            IReadOnlyDictionary<string, QueueTally> queues = await importer.RunAsync(run.Client, options);
            progress.End();
            return Report(queues, options, run.IsJson);
        }
        finally
        {
            progress.End();
        }
    }

    private static int Report(IReadOnlyDictionary<string, QueueTally> queues, ImportOptions options, bool json)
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
        foreach ((string queue, QueueTally tally) in queues)
        {
            long staying = tally.Skipped.Values.Sum(static jobs => jobs.Count);
            long[] moved = [.. Enum.GetValues<JobKind>().Select(kind => tally[kind])];
            if (json)
            {
                var reasons = tally.Skipped.Select(static jobs => new
                {
                    reason = jobs.Key,
                    count = jobs.Value.Count,
                    firstId = jobs.Value.FirstId,
                });
                JsonLine.Write(
                    new
                    {
                        queue,
                        waiting = tally[JobKind.Waiting],
                        scheduled = tally[JobKind.Scheduled],
                        retrying = tally[JobKind.Retrying],
                        dead = tally[JobKind.Dead],
                        schedules = tally.Schedules,
                        alreadyImported = tally.AlreadyImported,
                        notMoved = reasons,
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

        if (!json)
            table.Write("No jobs found.");
        foreach ((string queue, QueueTally tally) in queues)
        {
            foreach ((string reason, SkippedJobs jobs) in tally.Skipped)
                Colored.WriteError($"{queue}: {Words.Count(jobs.Count, "job")} not moved, for example {jobs.FirstId}: {reason}");
            if (tally.HasPriorities && !options.DryRun)
                Console.Error.WriteLine($"{queue} uses priorities (9 runs first); set a priority on new jobs too");
        }

        return queues.Values.Any(static tally => tally.Skipped.Count > 0) ? ExitCode.Failed : ExitCode.Success;
    }
}

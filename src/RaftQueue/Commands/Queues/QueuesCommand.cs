using System.CommandLine;
using RaftQueue.Client;
using RaftQueue.Client.Administration;
using RaftQueue.Output;

namespace RaftQueue.Commands;

/// <summary>
/// Lists the queues with their job counts. Subcommands purge, redrive, pause, resume, configure or delete a queue.
/// </summary>
internal static class QueuesCommand
{
    public static Command Build()
    {
        Command command = ClientCommand.Build("queues", "List the queues with their job counts and limits.", [], static run =>
            run.ShowListAsync("v1/queues", "queues", ClientJson.Default.QueueInfo, WriteTable)
        );
        var force = new Option<bool>("--force") { Description = "Delete the queue even if it has unfinished jobs." };
        command.Add(BuildPurge());
        command.Add(BuildRedrive());
        command.Add(
            BuildChange(
                "pause",
                "Stop leasing a queue's jobs until it is resumed. Everything else, including enqueuing, still works.",
                static async (run, queue) => await ConfirmAsync(run, await run.Client.Administration.PauseQueueAsync(queue))
            )
        );
        command.Add(
            BuildChange("resume", "Resume leasing the jobs of a paused queue.", static async (run, queue) =>
                await run.Client.Administration.ResumeQueueAsync(queue) is { } resumed ? await ConfirmAsync(run, resumed) : null
            )
        );
        command.Add(QueueSetCommand.Build());
        command.Add(QueueStatsCommand.Build());
        Command delete = BuildChange("delete", "Delete a queue with its settings and all its jobs.", async (run, queue) =>
            await (
                run.Parsed.GetValue(force)
                    ? run.Client.Administration.ForceDeleteQueueAsync(queue)
                    : run.Client.Administration.DeleteQueueAsync(queue)
            )
                ? ExitCode.Success
                : null
        );
        delete.Add(force);
        command.Add(delete);
        return command;
    }

    private static Command BuildPurge()
    {
        var question = new BulkQuestion("Delete", "deleted");
        return BuildChange("purge", "Delete all jobs in a queue that are not leased.", PurgeAsync, question.Options);

        async Task<int?> PurgeAsync(ClientCommand run, string queue)
        {
            JobState[] states = [.. Enum.GetValues<JobState>().Except([JobState.Unknown, JobState.Leased])];
            var filter = new JobFilter { Queue = queue, States = states };
            const string Remark = ", and any that arrive before you answer";
            if (
                await question.AskAsync(run, filter, action: null, jobs => $"{Words.Count(jobs, "job")} in {queue}", Remark) is
                { Exit: { } exit }
            )
                return exit;
            return await run.Client.Administration.PurgeQueueAsync(queue) is { } id
                ? await OperationCommand.FollowAsync(run, id)
                : null;
        }
    }

    private static Command BuildRedrive()
    {
        var question = new BulkQuestion("Retry", "retried");
        return BuildChange("redrive", "Make the dead jobs in a queue ready again.", RedriveAsync, question.Options);

        async Task<int?> RedriveAsync(ClientCommand run, string queue)
        {
            var filter = new JobFilter { Queue = queue };
            (int? exit, DateTimeOffset? countedAt) = await question.AskAsync(run, filter, BulkAction.Retry, jobs =>
                $"{Words.Count(jobs, "dead job")} in {queue}"
            );
            if (exit is not null)
                return exit;
            // Only a bulk retry can leave out the jobs that have died since the count.
            string? id = countedAt is null
                ? await run.Client.Administration.RedriveQueueAsync(queue)
                : await run.Client.Administration.ChangeJobsAsync(filter, BulkAction.Retry, new() { CountedAt = countedAt });
            return id is null ? null : await OperationCommand.FollowAsync(run, id);
        }
    }

    /// <summary>Builds a subcommand that modifies one queue.</summary>
    /// <param name="change">Returns the exit code, or null if the queue does not exist.</param>
    private static Command BuildChange(
        string name,
        string description,
        Func<ClientCommand, string, Task<int?>> change,
        params Option[] options
    )
    {
        var queue = new Argument<string>("QUEUE") { Description = "The queue's name." };
        return ClientCommand.Build(name, description, [queue, .. options], async run =>
        {
            string wanted = run.Parsed.GetValue(queue)!;
            return await change(run, wanted) ?? ExitCode.Fail($"there is no queue {wanted}.");
        });
    }

    private static Task<int> ConfirmAsync(ClientCommand run, QueueInfo queue) =>
        run.ConfirmAsync($"v1/queues/{Uri.EscapeDataString(queue.Name)}", queue, ClientJson.Default.QueueInfo, static now =>
            Console.Out.WriteLine(
                $"{now.Name} {(now.Paused ? "paused" : "resumed")}{(now.EnqueuedTotal == 0 ? "; it has never had a job" : "")}"
            )
        );

    private static void WriteTable(IReadOnlyList<QueueInfo> queues)
    {
        var table = new TextTable(
            "QUEUE",
            "READY",
            "SCHEDULED",
            "RETRYING",
            "BLOCKED",
            "LEASED",
            "SUCCEEDED",
            "DEAD",
            "CANCELLED",
            "OLDEST",
            "LIMITS",
            "NOW"
        );
        foreach (QueueInfo queue in queues)
        {
            JobCounts counts = queue.Counts;
            table.Add(
                queue.Name,
                $"{counts.Ready}",
                Cell.NonZero(counts.Scheduled),
                Cell.NonZero(queue.Retrying),
                Cell.NonZero(counts.Blocked),
                $"{counts.Leased}",
                $"{counts.Succeeded}",
                new Cell($"{counts.Dead}", counts.Dead > 0 ? ConsoleColor.Red : null),
                Cell.NonZero(counts.Cancelled),
                queue.OldestReadyAge is { } age && counts.Ready > 0 ? Durations.Approximate(age) : "",
                QueueLimits.Text(queue),
                new Cell(QueueLimits.Now(queue), ConsoleColor.Yellow)
            );
        }

        table.Write("No queues yet. Create one with 'raftqueue enqueue QUEUE PAYLOAD'.");
        if (queues.Any(queue => queue.HeldGroups > 0))
            Console.Error.WriteLine("raftqueue: 'raftqueue jobs --holds-group' lists the dead jobs that hold groups.");
        if (queues.Any(queue => queue.JobsWithUnreadMessages > 0))
            Console.Error.WriteLine("raftqueue: 'raftqueue jobs --unread-messages' lists the jobs with unread messages.");
    }
}

using System.CommandLine;
using System.Text.Json;
using RaftQueue.Client;
using RaftQueue.Client.Models;
using RaftQueue.Output;

namespace RaftQueue.Commands;

/// <summary>Shows, cancels, changes, retries or completes a job.</summary>
internal static class JobCommand
{
    private static readonly Argument<string> Ids = new("ID")
    {
        Description = "The job's id. Use - to read one id per line from standard input.",
    };

    private static readonly Option<TimeSpan?> Wait = Durations.Option(
        "--wait",
        "5s",
        "Wait up to this long for the job to finish, and exit with 1 if it has failed. Maximum: 1m."
    );

    private static readonly Option<bool> Force = new("--force")
    {
        Description = "End the lease of a running job now, which frees its permits, its group and its unique key.",
    };

    private const int MaxIdsShown = 20;

    public static Command Build()
    {
        Command command = ClientCommand.Build("job", "Show a job.", [Ids, Wait], ShowAllAsync);
        command.Add(JobLogsCommand.Build());
        command.Add(BuildCancel());
        command.Add(JobRetryCommand.Build());
        command.Add(JobChangeCommand.Build());
        command.Add(JobCompleteCommand.Build());
        command.Add(JobMessageCommands.BuildSend());
        command.Add(JobMessageCommands.BuildList());
        return command;
    }

    private static async Task<int> ShowAllAsync(ClientCommand run)
    {
        int code = ExitCode.Success;
        var limits = new LimitDefinitions(run.Client);
        await foreach (string id in IdsAsync(run.Parsed.GetValue(Ids)!))
        {
            int shown = await ShowAsync(run, id, run.Parsed.GetValue(Wait) ?? TimeSpan.Zero, limits);
            if (shown != ExitCode.Success)
                code = shown;
        }

        return code;
    }

    private static async IAsyncEnumerable<string> IdsAsync(string id)
    {
        if (id != "-")
        {
            yield return id;
            yield break;
        }

        using var input = new StreamReader(Console.OpenStandardInput());
        while (await input.ReadLineAsync() is { } line)
        {
            if (!string.IsNullOrWhiteSpace(line))
                yield return line.Trim();
        }
    }

    private static Command BuildCancel()
    {
        var argument = new Argument<string>("ID") { Description = "The job's id." };
        const string Description =
            "Cancel an unfinished job, or a dead job that holds its group. A running job is asked to stop.";
        return ClientCommand.Build("cancel", Description, [argument, Force], async run =>
        {
            string id = run.Parsed.GetValue(argument)!;
            JobInfo? job = await (
                run.Parsed.GetValue(Force) ? run.Client.Administration.ForceCancelJobAsync(id) : run.Client.CancelAsync(id)
            );
            return await ConfirmAsync(run, id, job);
        });
    }

    /// <summary>Prints a job that has just been changed, or an error if it is null because the job does not exist.</summary>
    internal static async Task<int> ConfirmAsync(ClientCommand run, string id, JobInfo? job)
    {
        if (job is null)
            return NotFound(id);
        return await run.ConfirmAsync($"v1/jobs/{job.Id}", job, ClientJson.Default.JobInfo, static now =>
            Console.Out.WriteLine(
                $"{now.Id} {(now.CancelRequested && !now.IsFinished ? "cancellation requested" : StateName(now.State))}"
            )
        );
    }

    private static async Task<int> ShowAsync(ClientCommand run, string id, TimeSpan wait, LimitDefinitions limits)
    {
        try
        {
            string query = wait > TimeSpan.Zero ? $"?waitMs={(long)wait.TotalMilliseconds}" : "";
            using JsonDocument response = await run.Client.Api.GetJsonAsync($"v1/jobs/{Uri.EscapeDataString(id)}{query}", wait);
            JobInfo job = response.Deserialize(ClientJson.Default.JobInfo)!;
            if (run.IsJson)
                JsonLine.Write(response.RootElement);
            else
                Write(job, await limits.DescribeAsync(job.Limits));
            return wait > TimeSpan.Zero && job.HasFailed
                ? ExitCode.Fail($"job {id} has failed: {job.Error ?? job.Reason}")
                : ExitCode.Success;
        }
        catch (RaftQueueException exception) when (exception.Code == "job_not_found")
        {
            return NotFound(id);
        }
    }

    internal static int NotFound(string id) => ExitCode.Fail($"there is no job {id}.");

    private static void Write(JobInfo job, string? limits)
    {
        foreach ((string name, string? value) in Fields(job, limits, HangfireJobs.Describe(job, job.Payload?.Text)))
        {
            if (value is not null)
                Colored.WriteLine(Console.Out, $"{name + ":", -11} ", value, name == "state" ? Color(job.State) : null);
        }

        foreach (Attempt attempt in job.Attempts)
        {
            string? outcome = attempt.Count > 1 ? $"{attempt.Outcome} {attempt.Count} times" : attempt.Outcome;
            Colored.WriteLine(
                Console.Out,
                $"attempt {attempt.Number}: ",
                $"{attempt.Worker} {Times.Text(attempt.StartedAt)} {outcome} {attempt.Error ?? attempt.Reason}".TrimEnd(),
                color: null
            );
        }
    }

    private static (string Name, string? Value)[] Fields(JobInfo job, string? limits, (string? Name, string? Call) hangfire) =>
        [
            ("id", job.Id),
            ("queue", job.Queue),
            ("type", job.Type),
            ("name", hangfire.Name),
            ("call", hangfire.Call),
            (
                "state",
                StateName(job.State)
                    + (
                        job.Limit is not null ? $", held back by {job.Limit}"
                        : job.Reason is null ? ""
                        : $" ({job.Reason})"
                    )
                    + (job.CancelRequested ? ", cancellation requested" : "")
            ),
            ("released", LatestRelease(job)),
            ("holds", HeldGroup(job)),
            ("unread", UnreadMessages(job)),
            ("priority", $"{job.Priority}"),
            ("attempt", HangfireJobs.AttemptOfLimit(job)),
            ("created", Times.Text(job.CreatedAt)),
            ("source", job.Source),
            ("due", Times.Text(job.RunAt)),
            ("schedule", job.Schedule is null ? null : $"{job.Schedule}, for {Times.Text(job.ScheduledFor)}"),
            ("parent", job.Parent),
            ("origin", FormatReference(job.Origin)),
            ("moved to", FormatReference(job.MovedTo)),
            ("started", Times.Text(job.StartedAt)),
            ("finished", Times.Text(job.FinishedAt)),
            ("completed", job.CompletedBy is null ? null : $"by {job.CompletedBy}"),
            ("group", job.Group),
            ("waits for", job.Predecessor is { } earlier ? $"{earlier}, an earlier job with its unique key" : null),
            ("waits for", job.AwaitMessage is { } message ? $"the message {message.Name} until {Times.Text(job.RunAt)}" : null),
            ("waits for", job is { External: true, State: JobState.Blocked } ? AwaitedEvent(job) : null),
            ("waits for", FormatIds(job.Dependencies.Where(other => IsAwaited(job, other)).Select(other => other.Id))),
            ("waited for", FormatIds(job.Dependencies.Where(other => !IsAwaited(job, other)).Select(other => other.Id))),
            ("awaited by", FormatIds(job.Dependents)),
            ("limits", limits),
            ("unique key", job.UniqueKey),
            ("tags", job.Tags.Count == 0 ? null : string.Join(", ", job.Tags)),
            (
                "payload",
                job.PayloadHidden ? Words.Hidden
                : job.PayloadBytes is { } bytes ? $"{bytes.Length} bytes of {job.ContentType ?? "no type"}"
                : job.Payload?.Text ?? "null"
            ),
            ("result", job.Result?.Text),
            ("progress", job.Progress?.Text),
            .. ResumeStateLines.Of(job.ResumeState),
            ("error", job.Error),
            (
                "leased by",
                job.Lease is { } lease
                    ? $"{lease.Worker ?? "an unnamed worker"} until {Times.Text(lease.ExpiresAt)}, fence {lease.Fence}"
                    : null
            ),
        ];

    /// <summary>Explains why a waiting job has not run. Sleeps and receives are releases that have their own lines.</summary>
    private static string? LatestRelease(JobInfo job) =>
        job is { IsFinished: false, Attempts: [.., { Reason: { } reason } last] }
        && !reason.StartsWith("Sleeping: \"", StringComparison.Ordinal)
        && !reason.StartsWith("Receiving: \"", StringComparison.Ordinal)
            ? $"{Words.Count(last.Count ?? 1, "time")}. {reason}"
            : null;

    private static string? HeldGroup(JobInfo job) =>
        job.HoldsGroup
            ? "its group, until you retry, cancel, delete or move it, "
                + $"or run 'raftqueue queues set {job.Queue} --on-dead continue'"
            : null;

    private static string? UnreadMessages(JobInfo job) =>
        job.UnreadMessages is > 0 and var count ? $"{Words.Count(count, "message")} ('raftqueue job messages {job.Id}')" : null;

    private static string AwaitedEvent(JobInfo job) =>
        $"an event ('raftqueue job complete {job.Id}')" + (job.ExpiresAt is { } end ? $" until {Times.Text(end)}" : "");

    private static bool IsAwaited(JobInfo job, JobDependency other) => other.IsPending && job.State == JobState.Blocked;

    /// <summary>
    /// Formats a list of job ids, or returns null if it is empty. Only the first ids are shown, because there may be ten
    /// thousand.
    /// </summary>
    internal static string? FormatIds(IEnumerable<string> ids)
    {
        string[] all = [.. ids];
        if (all.Length == 0)
            return null;
        return string.Join(", ", all.Take(MaxIdsShown))
            + (all.Length > MaxIdsShown ? $" and {all.Length - MaxIdsShown} more" : "");
    }

    private static string? FormatReference(JobReference? job) => job is null ? null : $"{job.Id} in {job.Queue}";

    internal static ConsoleColor? Color(JobState state) =>
        state switch
        {
            JobState.Succeeded => ConsoleColor.Green,
            JobState.Leased => ConsoleColor.Cyan,
            JobState.Dead => ConsoleColor.Red,
            JobState.Cancelled => ConsoleColor.DarkGray,
            _ => null,
        };

    internal static string StateName(JobState state) => state.ToString().ToLowerInvariant();
}

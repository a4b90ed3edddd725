using System.CommandLine;
using RaftQueue.Client;
using RaftQueue.Client.Models;

namespace RaftQueue.Commands;

/// <summary>Retries a finished job, optionally from a step that has a final error.</summary>
internal static class JobRetryCommand
{
    private static readonly Argument<string> Id = new("ID") { Description = "The job's id." };

    private static readonly Option<string?> FromStep = new("--from-step")
    {
        Description = "Forget the final error of this step of a dead job, and the steps that followed it.",
        HelpName = "NAME",
    };

    private static readonly Option<bool> Force = new("--force")
    {
        Description = "With --from-step, also forget later steps that have finished. Their effects are not undone.",
    };

    internal static readonly Option<string?> Messages = new Option<string?>("--messages")
    {
        Description = "Whether a job that starts over receives its messages again (keep) or loses them (delete).",
    }.AcceptOnlyFromAmong("keep", "delete");

    internal static MessageHandling? MessagesOf(ParseResult parsed) =>
        parsed.GetValue(Messages) is { } choice ? Enum.Parse<MessageHandling>(choice, ignoreCase: true) : null;

    public static Command Build() =>
        ClientCommand.Build(
            "retry",
            "Make a finished job ready again, whether it succeeded, is dead or was cancelled.",
            [Id, FromStep, Force, Messages],
            RunAsync
        );

    private static async Task<int> RunAsync(ClientCommand run)
    {
        string id = run.Parsed.GetValue(Id)!;
        MessageHandling? messages = MessagesOf(run.Parsed);
        if (messages is not null && run.Parsed.GetValue(FromStep) is not null)
            throw new UsageException("--messages cannot be combined with --from-step, which keeps them.");
        if (run.Parsed.GetValue(FromStep) is { } step)
            return await run.Client.GetJobAsync(id) is { } job ? await RetryFromAsync(run, job, step) : JobCommand.NotFound(id);
        if (run.Parsed.GetValue(Force))
            throw new UsageException("--force requires --from-step.");
        JobInfo? retried = await (
            messages is { } choice ? run.Client.RetryWithMessagesAsync(id, choice) : run.Client.RetryAsync(id)
        );
        if (retried is { State: JobState.Blocked })
            WarnOfFailedDependencies(retried);
        return await JobCommand.ConfirmAsync(run, id, retried);
    }

    private static void WarnOfFailedDependencies(JobInfo job)
    {
        IEnumerable<JobDependency> failed = job.Dependencies.Where(other =>
            other is { IsPending: true, State: JobState.Dead or JobState.Cancelled }
        );
        if (JobCommand.FormatIds(failed.Select(other => other.Id)) is { } ids)
        {
            Console.Error.WriteLine(
                $"raftqueue: the job stays blocked until you retry {ids}. To start over without its earlier children, cancel "
                    + "it, run 'raftqueue job change ID --clear-resume-state', and retry it again."
            );
        }
    }

    private static async Task<int> RetryFromAsync(ClientCommand run, JobInfo job, string step)
    {
        if (job.MovedTo is { } moved)
            return Reject($"It was moved, and is now job {moved.Id}.");
        if (job is { IsFinished: false, Origin: { } origin })
        {
            return Reject(
                $"It was moved here from {origin.Queue}, and must be dead. If it is a dead letter, move the job back. It then "
                    + "dies there with its stored error, and can be retried. Below cluster version 5, first remove the dead "
                    + $"letter queue of {origin.Queue}."
            );
        }

        if (job.State != JobState.Dead)
            return Reject($"It must be dead, but its state is {JobCommand.StateName(job.State)}.");
        if (job.PayloadHidden)
            return Reject("The token may not read its resume state.");
        if (ResumeDocument.Of(job) is not { } state)
            return Reject("Its resume state was written by a newer client, or not by steps.");
        StepRetryPlan plan = StepRetryPlan.Of(state, step);
        if (plan.Rejection is not null)
            return Reject(plan.Rejection);
        if (plan.Finished.Length > 0 && !run.Parsed.GetValue(Force))
        {
            return Reject(
                $"These later steps have finished: {string.Join(", ", plan.Finished.Select(name => $"\"{name}\""))}. "
                    + "A compensation is not undone, so if one of them reversed earlier work, enqueue a new job instead. "
                    + "To forget them and let them run again, add --force."
            );
        }

        return await JobCommand.ConfirmAsync(run, job.Id, await run.Client.RetryWithStateAsync(job, plan.State.ToJson()));

        int Reject(string reason) => ExitCode.Fail($"job {job.Id} was not retried. {reason}");
    }
}

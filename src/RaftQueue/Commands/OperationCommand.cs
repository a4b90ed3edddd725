using RaftQueue.Client;
using RaftQueue.Client.Administration;
using RaftQueue.Output;

namespace RaftQueue.Commands;

/// <summary>Waits for an operation that processes many jobs, such as a purge.</summary>
internal static class OperationCommand
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(100);

    /// <summary>Waits until the operation is done, and prints its result.</summary>
    public static async Task<int> FollowAsync(ClientCommand run, string id)
    {
        var progress = new ProgressLine(period: null);
        while (await run.Client.Administration.GetOperationAsync(id) is { } operation)
        {
            if (operation.State == OperationState.Done)
            {
                progress.End();
                return await run.ShowAsync($"v1/operations/{id}", ClientJson.Default.OperationInfo, Write);
            }

            if (operation.State == OperationState.Unknown)
            {
                progress.End();
                Colored.WriteError($"operation {id} is in a state that this version of raftqueue does not know.");
                return ExitCode.OutcomeUnknown;
            }

            if (progress.IsDue)
                progress.Show($"{Words.Count(operation.Changed, "job")} …");
            await Task.Delay(PollInterval);
        }

        Colored.WriteError($"the record of operation {id} has expired, so its outcome is unknown.");
        return ExitCode.OutcomeUnknown;
    }

    private static void Write(OperationInfo operation)
    {
        Console.Out.WriteLine(
            Words.Count(operation.Changed, "job") + (operation.Skipped > 0 ? $", {operation.Skipped} skipped" : "")
        );
        foreach ((string reason, long jobs) in operation.SkippedBy.OrderByDescending(static one => one.Value))
            Console.Out.WriteLine($"  {jobs} {reason}{(Explain(reason) is { } meaning ? $": {meaning}" : "")}");
        if (operation is { Skipped: > 0, SkippedBy.Count: 0 })
            Console.Error.WriteLine("raftqueue: from cluster version 5 on, an operation says why it skipped jobs.");
    }

    private static string? Explain(string reason) =>
        reason switch
        {
            "noLongerMatches" => "changed after it was selected",
            "alreadyCancelling" => "running, and its cancellation had already been requested",
            "moved" => "moved to another queue, such as a dead letter queue",
            "external" => "an external job, which is completed or retried by its id",
            "dependencyRejected" => "depends on an external job that was completed with an error",
            "dependencyLost" => "a dependency was removed before it succeeded",
            "superseded" => "a later version has started or succeeded",
            "uniqueConflict" => "another job holds its unique key",
            "cancelledLater" => "a later bulk cancel matches it",
            "forbidden" => "outside the token's queues",
            "noTarget" => "not a dead letter",
            "sameQueue" => "already in that queue",
            "hasDependencies" => "has dependencies or dependents",
            "hasMessages" => "has or awaits messages",
            "hasVersions" => "runs in order with other versions of it",
            "tooManyQueues" => "the target queue cannot be created",
            "quotaExceeded" => "the copy would exceed a quota",
            "unknown" => "skipped before the cluster was upgraded",
            _ => null,
        };
}

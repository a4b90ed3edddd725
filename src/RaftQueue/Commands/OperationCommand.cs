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

    private static void Write(OperationInfo operation) =>
        Console.Out.WriteLine(
            Words.Count(operation.Changed, "job")
                + (
                    operation.Skipped > 0
                        ? $", {operation.Skipped} skipped (for example: state changed, unique key in use, "
                            + "a later version succeeded, has dependencies, or awaits an event)"
                        : ""
                )
        );
}

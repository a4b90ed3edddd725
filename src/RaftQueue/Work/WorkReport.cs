using System.Text.Json.Nodes;
using RaftQueue.Client;
using RaftQueue.Client.Leases;
using RaftQueue.Client.Workers;
using RaftQueue.Output;

namespace RaftQueue.Work;

/// <summary>Counts the jobs of <c>raftqueue work</c>, and prints one line for each.</summary>
internal sealed class WorkReport(bool json)
{
    // These counters are updated with Interlocked.
    public int Succeeded;

    /// <summary>
    /// The number of jobs that failed, lost their lease, or whose reported outcome was rejected or not confirmed.
    /// </summary>
    public int Failed;

    /// <summary>The number of jobs returned to the queue as if they had not been leased.</summary>
    public int Released;

    public int Running;

    public JobHandler Count(JobHandler handler) =>
        async (running, cancellationToken) =>
        {
            Interlocked.Increment(ref Running);
            try
            {
                return await handler(running, cancellationToken);
            }
            finally
            {
                Interlocked.Decrement(ref Running);
            }
        };

    public void Finished(RunningJob running, JobOutcome outcome, LeaseResult result)
    {
        string word = result.Status switch
        {
            LeaseStatus.Ok => outcome.IsSuccess ? "succeeded"
            : outcome.IsRelease ? "released"
            : "failed",
            LeaseStatus.LeaseLost => "lease lost",
            LeaseStatus.Invalid => $"rejected: {result.Detail}",
            _ => "outcome unknown",
        };
        Interlocked.Increment(ref word == "succeeded" ? ref Succeeded : ref word == "released" ? ref Released : ref Failed);
        string? error = outcome.ErrorMessage;
        if (json)
            JsonLine.Write(
                new JsonObject
                {
                    ["id"] = running.Job.Id,
                    ["queue"] = running.Job.Queue,
                    ["attempt"] = running.Job.Attempt,
                    ["fence"] = running.Fence,
                    ["outcome"] = word,
                    ["error"] = error,
                }
            );
        else
            Colored.WriteLine(
                Console.Out,
                $"{running.Job.Id} ",
                word,
                word == "succeeded" ? ConsoleColor.Green : ConsoleColor.Red,
                error is null ? "" : ": " + JobService.ErrorHeadline.Of(error)
            );
    }
}

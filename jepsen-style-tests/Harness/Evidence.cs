using RaftQueue.Checkers;

namespace RaftQueue.Harness;

/// <summary>
/// Counts, for each checker, the events in a history that it examines, once unknown outcomes have been resolved from the log. A
/// count of zero shows that the checker passed only because it had nothing to check.
/// </summary>
internal static class Evidence
{
    /// <param name="hasLog">False if the replay of the log is turned off, which omits the checks that need it.</param>
    public static IReadOnlyList<(string What, int Count)> Of(History history, bool hasLog)
    {
        var record = new RunRecord(history);
        IReadOnlyList<Operation> calls = history.Operations;
        var created = history
            .Ok(OperationKind.Enqueue)
            .Where(call => !call.Replayed)
            .SelectMany(call => call.Jobs.Where(asked => asked.Created).Select(asked => (call.Queue, Requested: asked)))
            .ToList();
        var reads = calls
            .Where(call => call is { Kind: OperationKind.Read, Found: not null })
            .GroupBy(read => read.Job!.Value)
            .ToList();
        (string, int)[] fromLog =
        [
            ("P6 reads compared with the log", reads.Sum(job => job.Count(read => read.Response is not null))),
            ("P10 calls with an unknown outcome found in the log", calls.Count(call => call.FoundInLog)),
        ];
        return
        [
            ("P1 accepted jobs", created.Count),
            ("P2 jobs leased again", record.GrantsByJob.Count(grants => grants.Count() > 1)),
            ("P3 acks", calls.Count(call => call is { Kind: OperationKind.Ack, TokenAccepted: true })),
            (
                "P4 unique keys held again",
                created
                    .Where(pair => pair.Requested.UniqueKey is not null)
                    .GroupBy(pair => (pair.Queue, pair.Requested.UniqueKey))
                    .Count(key => key.Count() > 1)
            ),
            (
                "P5 delayed jobs leased",
                created.Count(pair =>
                    pair.Requested.DelayMs > 0 && record.GrantsByJob[pair.Requested.Job!.Value with { Slot = 0 }].Any()
                )
            ),
            (
                "P6 listings with several pages",
                calls.Count(call => call is { Kind: OperationKind.ListQueues, End: OperationEnd.Applied, FirstPage: > 0 })
            ),
            (
                "P8 jobs read in several versions",
                reads.Count(job => job.Select(read => read.Found!.Version).Distinct().Count() > 1)
            ),
            ("P9 replays", calls.Count(call => call.Replayed)),
            .. hasLog ? fromLog : [],
        ];
    }
}

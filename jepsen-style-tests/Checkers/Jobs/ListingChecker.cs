using RaftQueue.Jobs;

namespace RaftQueue.Checkers;

/// <summary>Checks property P6: a paged listing returns every queue that exists throughout the listing exactly once.</summary>
/// <remarks>
/// Names increase strictly from page to page, so none appears twice. A complete listing must contain every queue with a job that
/// was created before the first page was requested and still existed after the last page was returned (a queue disappears with
/// its last job). With stale reads, each page may reflect an older state than the previous one, so only the ordering is checked.
/// </remarks>
public static class ListingChecker
{
    public static void Check(RunRecord record)
    {
        var listings = record
            .History.Operations.Where(call => call is { Kind: OperationKind.ListQueues, End: OperationEnd.Applied })
            .GroupBy(call => call.FirstPage == 0 ? call.Id : call.FirstPage);
        Dictionary<JobId, long> seen = LastSeen(record);
        List<(Operation Call, long SeenNs)> created =
        [
            .. record
                .History.Ok(OperationKind.Enqueue)
                .Where(call => call.End == OperationEnd.Applied)
                .Select(call => (call, call.Jobs.Max(asked => asked.Job is { } job ? seen.GetValueOrDefault(job.Key()) : 0))),
        ];
        foreach (IGrouping<int, Operation> listing in listings)
            Check([.. listing.OrderBy(page => page.InvokedNs)], created);
    }

    /// <summary>
    /// Returns, for each job, the invocation time of the last call that found it. Jobs in the final state get long.MaxValue.
    /// </summary>
    private static Dictionary<JobId, long> LastSeen(RunRecord record)
    {
        var seen = new Dictionary<JobId, long>();
        void See(JobId job, long atNs) => seen[job.Key()] = Math.Max(atNs, seen.GetValueOrDefault(job.Key()));
        foreach (Operation call in record.History.Operations)
        {
            if (call is { Kind: OperationKind.Read, Found: not null, Stale: false, Job: { } read })
                See(read, call.InvokedNs);
            foreach (Grant grant in call.Grants)
                See(grant.Job, call.InvokedNs);
        }

        foreach (JobId job in record.FinalJobs.Values.SelectMany(jobs => jobs.Keys))
            See(job, long.MaxValue);
        return seen;
    }

    private static void Check(List<Operation> pages, List<(Operation Call, long SeenNs)> created)
    {
        string? last = null;
        foreach (Operation page in pages)
        {
            Require.That(
                page.Limit == 0 || page.Names.Count <= page.Limit,
                $"P6: {page} returned {page.Names.Count} queues, but the limit was {page.Limit}"
            );
            foreach (string name in page.Names)
            {
                bool rises = last is null || string.CompareOrdinal(name, last) > 0;
                Require.That(rises, $"P6: {page} lists {name}, but the listing had already reached {last}");
                last = name;
            }
        }

        bool isComplete = pages[0].After is null && (pages[^1].Limit == 0 || pages[^1].Names.Count < pages[^1].Limit);
        if (!isComplete || pages.Exists(page => page.Stale))
            return;
        HashSet<string> listed = [.. pages.SelectMany(page => page.Names)];
        foreach ((Operation call, long seenNs) in created)
        {
            bool isThere = call.Shard == pages[0].Shard && call.ReturnedNs < pages[0].InvokedNs && seenNs > pages[^1].ReturnedNs;
            Require.That(
                !isThere || listed.Contains(call.Queue),
                $"P6: queue {call.Queue} is not listed by {pages[0]} although it has a job from {call}"
            );
        }
    }
}

namespace RaftQueue.Client;

// Listings of jobs, and bulk changes of the jobs that match a filter.
public sealed partial class RaftQueueClient
{
    /// <summary>
    /// Lists the jobs that match a filter. A job that matches for the entire enumeration is returned exactly once.
    /// </summary>
    /// <param name="filter">The filter, or null for all jobs.</param>
    /// <param name="newestFirst">Whether to order by enqueue time descending instead of ascending.</param>
    /// <param name="includeContent">
    /// If false, the payload, headers, result and attempts are omitted, so the server does not need to read them.
    /// </param>
    /// <param name="cancellationToken">Cancels the enumeration.</param>
    public IAsyncEnumerable<JobInfo> ListJobsAsync(
        JobFilter? filter = null,
        bool newestFirst = false,
        bool includeContent = true,
        CancellationToken cancellationToken = default
    )
    {
        string path =
            $"v1/jobs?limit=1000{(newestFirst ? "&order=newest" : "")}"
            + $"{(includeContent ? "" : "&fields=" + SummaryFields)}{filter?.ToQuery()}";
        return PagesAsync(path, cancellationToken).SelectMany(page => page.Jobs!);
    }

    /// <summary>
    /// Lists a job's dependencies in the order of <see cref="NewJob.DependsOn"/>, including all results regardless of their size.
    /// </summary>
    /// <exception cref="RaftQueueException">The job does not exist (<c>job_not_found</c>).</exception>
    public IAsyncEnumerable<JobDependency> ListDependenciesAsync(string id, CancellationToken cancellationToken = default) =>
        PagesAsync(JobPath(id) + "/dependencies?limit=1000", cancellationToken).SelectMany(page => page.Dependencies!);

    /// <summary>
    /// Cancels, retries, deletes or moves all jobs that match a filter. Returns an operation id for
    /// <see cref="GetOperationAsync"/>.
    /// </summary>
    /// <param name="filter">Selects the jobs.</param>
    /// <param name="action">The action to apply.</param>
    /// <param name="all">Must be true to confirm that an empty filter should match all jobs.</param>
    /// <param name="destination">The destination queue of a move.</param>
    /// <param name="cancellationToken">Cancels the wait. The request may still complete.</param>
    public async Task<string> ChangeJobsAsync(
        JobFilter filter,
        BulkAction action,
        bool all = false,
        string? destination = null,
        CancellationToken cancellationToken = default
    )
    {
        ApiRequest request = Post(
            "v1/jobs/bulk",
            new BulkRequest(filter, action, all, destination),
            ClientJson.Relaxed.BulkRequest,
            NewKey()
        );
        return (
            await _api.SendAsync(request, ClientJson.Default.OperationReply, cancellationToken).ConfigureAwait(false)
        ).Operation;
    }

    /// <summary>Returns the progress of a purge, redrive or bulk operation, or null if the operation does not exist.</summary>
    public Task<OperationInfo?> GetOperationAsync(string id, CancellationToken cancellationToken = default) =>
        FindAsync(
            new ApiRequest(HttpMethod.Get, "v1/operations/" + Uri.EscapeDataString(id)),
            "operation_not_found",
            ClientJson.Default.OperationInfo,
            cancellationToken
        );
}

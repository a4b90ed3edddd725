namespace RaftQueue.Client;

// A worker needs cluster version 4, but the role "work" may not read the version. Its requests therefore have an orderedBatchSize
// until one succeeds, because every older cluster rejects that field before it leases anything.
internal sealed partial class LeaseLoop
{
    private const string ClusterTooOld =
        "This worker needs cluster version 4, and leases no jobs until the cluster has it. "
        + "Update all nodes. If they then run release 1.2.0, also run 'raftqueue cluster upgrade'.";

    private bool _hasClusterVersion;

    /// <summary>The check cannot be combined with pulling ahead, so the next request must follow it at once.</summary>
    private bool DefersPullAhead => !_hasClusterVersion && options.PullAhead is not null;

    /// <summary>Nodes before release 1.2.0 do not know the field.</summary>
    private static bool IsClusterTooOld(RaftQueueException exception) =>
        exception.Code == "upgrade_required" || exception.Errors.Any(error => error.Pointer == "/orderedBatchSize");

    /// <summary>Batches of one job do not change which jobs are leased.</summary>
    private LeaseRequest WithVersionCheck(LeaseRequest request) =>
        request with
        {
            OrderedBatchTypes = request.OrderedBatchTypes ?? ["*"],
            OrderedBatchSize = request.OrderedBatchSize ?? 1,
            PullAhead = null,
            Wait = DefersPullAhead ? TimeSpan.Zero : request.Wait,
        };
}

using RaftQueue.Nemesis;

namespace RaftQueue.Failover;

/// <summary>A promise of the guides, and its checker.</summary>
/// <param name="Text">The promise, in the words of the guides.</param>
/// <param name="Check">
/// Returns one item for each case that it examines: null if the promise held, or else a sentence that describes the violation.
/// </param>
internal sealed record Promise(string Text, Func<Observations, IEnumerable<string?>> Check)
{
    /// <summary>The most fundamental promise comes first, because its violation often breaks later ones too.</summary>
    public static IReadOnlyList<Promise> All { get; } =
    [
        new("A confirmed job is not lost", DeliveryCheckers.NothingIsLost),
        new("A write is confirmed only when a majority of the nodes has stored it", ClusterCheckers.WritesNeedAMajority),
        new("A job succeeds only when its handler has finished", DeliveryCheckers.SuccessFollowsTheHandler),
        new("A job that has succeeded did all its work", DeliveryCheckers.SuccessHasDoneAllWork),
        new("An acknowledged job is never delivered again", DeliveryCheckers.AcknowledgedJobsStayFinished),
        new("A request that is retried creates its job once", DeliveryCheckers.RetriesCreateNoDuplicates),
        new("While a job holds a unique key, enqueuing another returns the existing job", DeliveryCheckers.UniqueKeysHold),
        new("The last version that was confirmed is the last that runs", VersionCheckers.TheLastVersionRunsLast),
        new("Two versions never run together", VersionCheckers.VersionsRunOneAtATime),
        new("No job is delivered early", DeliveryCheckers.NothingIsEarly),
        new("A group's jobs run one at a time and in order", OrderCheckers.GroupsKeepTheirOrder),
        new("The follow-up jobs of an ordered batch keep its order", OrderCheckers.FollowUpsKeepTheOrder),
        new("A follow-up job is enqueued if and only if its parent's run succeeds", HandlerCheckers.FollowUpsAreCreatedOnce),
        new("A step does not run again once its result is stored", HandlerCheckers.StepsAreStored),
        new("A race between steps has one winner", HandlerCheckers.RacesHaveOneWinner),
        new("A handler receives each message once and in order", HandlerCheckers.MessagesArriveOnce),
        new("A limit holds across all queues and workers", OrderCheckers.LimitsHold),
        new("Callers see the progress that the handler reported", HandlerCheckers.ProgressIsReported),
        new("A job that an operator edits runs with the new payload", HandlerCheckers.EditsTakeEffect),
        new("Every accepted job ends", DeliveryCheckers.WorkFinishes),
        new("The cluster keeps serving while it has a majority", ClusterCheckers.InterruptionsAreShort),
    ];

    /// <summary>Returns the first violation, if any, and the number of cases that were examined.</summary>
    public (Guarantee Guarantee, int Cases) Verify(Observations seen)
    {
        List<string?> cases = [.. Check(seen)];
        return (new Guarantee(Text, cases.Find(violation => violation is not null)), cases.Count);
    }
}

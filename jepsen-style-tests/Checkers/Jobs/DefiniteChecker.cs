using RaftQueue.Jobs;

namespace RaftQueue.Checkers;

/// <summary>
/// Checks property P2: the leases that the log grants to a request agree with the response that its client received. Requires the
/// log. O(n).
/// </summary>
/// <remarks>
/// These rules apply to a grant that was never reported to a client: <list type="bullet"> <item>No client uses it.</item> <item>A
/// request that was rejected as not applied has no such grant, at any index.</item> <item>A response may be empty, or list other
/// leases, only if the log granted nothing to the request before the response's index. A duplicate of the request that a later
/// leader accepted, or that follows it in the same entry, may be granted after the response, unless the request has an
/// idempotency key and has received jobs, because nothing would revoke that grant.</item> <item>The requesting node revokes it.
/// This is the only rule that faults may break: a node that crashes, or finds no leader in time, lets the lease expire, and the
/// log does not show why. With an idempotency key, the lease is kept for a retry.</item> </list> A request that spans shards is
/// really several requests, of which one produced the response, so only the first and last rules apply to it.
/// </remarks>
public static class DefiniteChecker
{
    /// <summary>Checks a run, if its log is known.</summary>
    /// <param name="mayExpire">Returns whether a fault may have prevented the requesting node from revoking a lease.</param>
    public static void Check(RunRecord record, Func<LogGrant, bool> mayExpire)
    {
        if (record.Truth is { } truth)
            Check(record.History, truth.Shards.SelectMany(shard => shard.Grants), grant =>
                record.Exemptions.Allow(Exemption.UndeliveredLease, mayExpire(grant))
            );
    }

    /// <summary>Checks the clients' history against the leases that the Raft log granted.</summary>
    /// <param name="log">All granted leases, whether or not they were reported to a client.</param>
    /// <param name="mayExpire">
    /// Returns whether a fault may have prevented the requesting node from revoking a lease that never reached its client, so
    /// that the lease may expire instead.
    /// </param>
    public static void Check(History history, IEnumerable<LogGrant> log, Func<LogGrant, bool> mayExpire)
    {
        HashSet<(int Shard, ulong Fence)> reported =
        [
            .. history.Grants.Select(pair => ((int)pair.Grant.Job.Shard.Value, pair.Grant.Fence)),
        ];
        foreach (LogGrant grant in log)
        {
            if (reported.Contains((grant.Job.Shard.Value, grant.Fence)) || grant.Call is not { } call)
                continue;
            Require.That(
                grant.EndedBy is null or "revoke" or "expiry" or "timeout" or "deletion" or "force",
                $"P2: {grant} was used, although it was never reported to a client: {call}"
            );
            if (!call.SpansShards)
                RequireNoContradiction(grant, call);
            bool isAfterResponse =
                call is { IdempotencyKey: not null, Grants.Count: > 0, Replayed: false } && grant.Index >= call.Index;
            Require.That(!isAfterResponse, $"P2: {grant} was granted to a keyed request after it received jobs: {call}");
            bool isAccountedFor =
                call.IdempotencyKey is not null || grant.EndedBy is "revoke" or "deletion" or "force" || mayExpire(grant);
            Require.That(isAccountedFor, $"P2: {grant} was neither reported to its request nor revoked: {call}");
        }
    }

    private static void RequireNoContradiction(LogGrant grant, Operation call)
    {
        Require.That(call.End != OperationEnd.NotApplied, $"P2: {grant} was granted to a rejected request: {call}");
        bool decided = call.End == OperationEnd.Applied && !call.Replayed;
        Require.That(
            !decided || grant.Index > call.Index || IsSecondCopyInEntry(grant, call) || IsEndedKeyedGrant(grant, call),
            $"P2: {grant} was already in the log when its request received "
                + $"{(call.Code == ResultCode.Empty ? "an empty response" : "other leases")}: {call}"
        );
    }

    /// <summary>
    /// Returns whether the leases were granted to a duplicate of the request in the same log entry. A node resends a request
    /// after a broken connection, and if both copies land in one entry, the client receives only the first copy's leases.
    /// </summary>
    private static bool IsSecondCopyInEntry(LogGrant grant, Operation call) =>
        grant.Index == call.Index && call.Grants.Count > 0 && call.Grants.All(reported => reported.Fence < grant.Fence);

    private static bool IsEndedKeyedGrant(LogGrant grant, Operation call) =>
        call.IdempotencyKey is not null && grant.EndedBy is not null && grant.EndIndex <= call.Index;
}

using System.Text.Json.Nodes;
using RaftQueue.Client;
using RaftQueue.Client.Administration;
using RaftQueue.Primitives;

namespace RaftQueue.Top;

/// <summary>A snapshot of the cluster.</summary>
/// <param name="Queues">The queues, busiest first.</param>
/// <param name="Running">The leased jobs, longest-running first.</param>
/// <param name="Cluster">
/// The leader's view if it is reachable, because only the leader knows the progress of the other members.
/// </param>
internal sealed record TopSnapshot(IReadOnlyList<QueueRates> Queues, IReadOnlyList<JobInfo> Running, ClusterInfo Cluster)
{
    public JsonObject ToJson() =>
        new JsonObject
        {
            ["queues"] = Queues.ToJsonArray(queue => new JsonObject
            {
                ["name"] = queue.Info.Name,
                ["paused"] = queue.Info.Paused,
                ["ready"] = queue.Info.Counts.Ready,
                ["leased"] = queue.Info.Counts.Leased,
                ["scheduled"] = queue.Info.Counts.Scheduled,
                ["retrying"] = queue.Info.Retrying,
                ["blocked"] = queue.Info.Counts.Blocked,
                ["dead"] = queue.Info.Counts.Dead,
                ["enqueuedPerSecond"] = queue.Enqueued,
                ["succeededPerSecond"] = queue.Succeeded,
                ["failedPerSecond"] = queue.Failed,
            }),
            ["running"] = Running.ToJsonArray(job => new JsonObject
            {
                ["id"] = job.Id,
                ["queue"] = job.Queue,
                ["worker"] = job.Lease?.Worker,
                ["startedAt"] = job.StartedAt,
                ["attempt"] = job.Attempt,
            }),
            ["nodes"] = Cluster
                .Shards.SelectMany(shard =>
                    shard.Members.Select(member => new JsonObject
                    {
                        ["shard"] = shard.Id,
                        ["id"] = member.Id,
                        ["role"] = TopScreen.Role(shard, member),
                        ["http"] = member.Http,
                        ["reachable"] = member.Reachable,
                        ["problem"] = member.Problem,
                        ["lagMs"] = member.Lag?.TotalMilliseconds,
                    })
                )
                .ToJsonArray(static node => node),
        };
}

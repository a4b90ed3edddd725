using System.Globalization;
using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using RaftQueue.JobService;
using RaftQueue.Primitives;
using RaftQueue.Runtime;
using RaftQueue.Server.Contracts;
using RaftQueue.Server.Hosting;
using RaftQueue.Server.Http;

namespace RaftQueue.Server.Administration;

/// <summary>
/// <c>POST /v1/cluster/leader</c>, <c>POST /v1/cluster/members</c>, <c>DELETE /v1/cluster/members/{id}</c> and
/// <c>POST /v1/cluster/upgrade</c>. Repeating a request is safe, and finishes a change that only some shards have applied.
/// </summary>
internal static class ClusterChangeEndpoints
{
    public static void Map(IEndpointRouteBuilder routes, ServerContext server)
    {
        routes.MapPost("/v1/cluster/leader", server.Handle(AccessPolicy.Admin, WorkLane.Finishing, LeadAsync));
        routes.MapPost("/v1/cluster/members", server.Handle(AccessPolicy.Admin, WorkLane.Finishing, AddAsync));
        routes.MapDelete("/v1/cluster/members/{id}", server.Handle(AccessPolicy.Admin, WorkLane.Finishing, RemoveAsync));
        routes.MapPost("/v1/cluster/upgrade", server.Handle(AccessPolicy.Admin, WorkLane.Finishing, UpgradeAsync));
        if (server.Options.MaxClusterVersion == ClusterVersions.TestOnly)
            routes.MapPost("/v1/cluster/test-only", server.Handle(AccessPolicy.Admin, WorkLane.NewWork, TestOnlyAsync));
    }

    private static async Task<Problem?> LeadAsync(RequestContext context)
    {
        if (await context.ReceiveAsync() is { } receiveError)
            return receiveError;
        var request = new LeaderRequest(context.Scratch, context.Server.Shards);
        if (context.Parse(request) is { } invalid)
            return invalid;
        context.ReleaseScratch();
        IReadOnlyList<ShardId> shards = request.Shard is { } one ? [one] : context.Server.Node.Shards;
        var change = new ClusterChange(ClusterChangeKind.Lead, request.To);
        if (await ChangeAsync(context, shards, change) is { } rejected)
            return rejected;
        var led = new JsonObject
        {
            ["shards"] = shards.ToJsonArray(shard => new JsonObject { ["id"] = shard.Value, ["leader"] = request.To.Value }),
        };
        return await context.WriteAsync(StatusCodes.Status200OK, led);
    }

    private static async Task<Problem?> AddAsync(RequestContext context)
    {
        if (await context.ReceiveAsync() is { } receiveError)
            return receiveError;
        var request = new MemberRequest(context.Scratch);
        if (context.Parse(request) is { } invalid)
            return invalid;
        context.ReleaseScratch();
        var change = new ClusterChange(ClusterChangeKind.Add, request.Id) { Peer = request.Peer, Http = request.Http };
        if (await ChangeAsync(context, context.Server.Node.Shards, change) is { } rejected)
            return rejected;
        return await context.WriteAsync(
            StatusCodes.Status202Accepted,
            new JsonObject
            {
                ["id"] = request.Id.Value,
                ["peer"] = request.Peer,
                ["http"] = request.Http,
            }
        );
    }

    private static async Task<Problem?> RemoveAsync(RequestContext context)
    {
        if (context.RejectQuery() is { } unknown)
            return unknown;
        string text = context.Http.Request.RouteValues["id"] as string ?? "";
        if (!int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out int id) || id < 1)
            return NotAMember(context, text);
        var change = new ClusterChange(ClusterChangeKind.Remove, new NodeId(id));
        if (await ChangeAsync(context, context.Server.Node.Shards, change) is { } rejected)
            return rejected;
        return await context.WriteAsync(StatusCodes.Status202Accepted, new JsonObject { ["id"] = id });
    }

    private static async Task<Problem?> UpgradeAsync(RequestContext context)
    {
        if (await context.ReceiveNoFieldsAsync() is { } error)
            return error;
        context.ReleaseScratch();
        (ClusterChangeResult result, byte version) = await ClusterUpgrade.RunAsync(context.Server.Node);
        if (result == ClusterChangeResult.Unsupported)
            return WrongState($"The cluster version cannot be raised to {version}: {Unsupported(context, version)}.");
        return Rejection(context, new ClusterChange(ClusterChangeKind.Upgrade, NodeId.None), result)
            ?? await context.WriteAsync(StatusCodes.Status200OK, new JsonObject { ["clusterVersion"] = (int)version });
    }

    /// <summary>The only feature of <see cref="ClusterVersions.TestOnly"/>.</summary>
    private static async Task<Problem?> TestOnlyAsync(RequestContext context) =>
        await context.ReceiveNoFieldsAsync()
        ?? await ClusterVersionCheck.RequireAsync(context, ClusterVersions.TestOnly, "The test command")
        ?? Outcomes.Undecided(await context.Server.Node.SubmitAsync(default, Jobs.CommandType.TestOnly, []))
        ?? await context.WriteAsync(StatusCodes.Status200OK, new JsonObject());

    /// <summary>Describes the members that prevent an upgrade, as far as this node knows them.</summary>
    private static string Unsupported(RequestContext context, byte version)
    {
        bool IsSilent(MemberStatus member) => !member.Reachable || member.LagMs > context.Server.Options.ElectionTimeoutMs;
        string[] reasons =
        [
            .. context
                .Server.Node.Status()
                .Shards.SelectMany(shard => shard.Members)
                .DistinctBy(member => member.Id)
                .Where(member => IsSilent(member) || !(member.MaxClusterVersion >= version))
                .Select(member =>
                    member.MaxClusterVersion < version
                        ? $"node {member.Id} runs RaftQueue {member.Version}, which supports up to {member.MaxClusterVersion}"
                        : $"node {member.Id} is unreachable"
                ),
        ];
        return reasons.Length == 0
            ? "the leader cannot reach every member. Send the request to the leader to see which one"
            : $"{string.Join("; ", reasons)}. Start the new release on every member, or remove members that are permanently gone";
    }

    /// <summary>Applies a change to the given shards. Returns null if it succeeded in all of them.</summary>
    private static async Task<Problem?> ChangeAsync(RequestContext context, IReadOnlyList<ShardId> shards, ClusterChange change)
    {
        ClusterChangeResult[] results = await Task.WhenAll(
            shards.Select(shard => context.Server.Node.ChangeAsync(shard, change))
        );
        // Ignore shards in which the node is no longer a member, because an earlier removal may have succeeded in only some
        // shards.
        bool completesEarlierRemoval = change.Kind == ClusterChangeKind.Remove && results.Contains(ClusterChangeResult.Done);
        ClusterChangeResult worst = results
            .Where(result => !completesEarlierRemoval || result != ClusterChangeResult.NotAMember)
            .Max();
        Problem? rejected = Rejection(context, change, worst);
        bool hasBegun = Array.Exists(results, result => result is ClusterChangeResult.Done or ClusterChangeResult.InProgress);
        if (rejected is null || !hasBegun || worst == ClusterChangeResult.InProgress)
            return rejected;
        string open = string.Join(", ", shards.Where((_, i) => results[i] == worst).Select(shard => shard.Value));
        return new Problem(
            ProblemCode.OutcomeUnknown,
            $"Some shards have changed, but shard {open} has not: {rejected.Detail} It is safe to repeat the request."
        );
    }

    private static Problem? Rejection(RequestContext context, ClusterChange change, ClusterChangeResult result) =>
        result switch
        {
            ClusterChangeResult.Done => null,
            ClusterChangeResult.InProgress => new Problem(
                ProblemCode.OutcomeUnknown,
                "The cluster started the change but did not finish it in time. "
                    + "Check /v1/cluster or repeat the request, which is safe."
            ),
            ClusterChangeResult.NotAMember when change.Kind == ClusterChangeKind.Lead => Problem.Invalid(
                "/to",
                NotAMember(context, $"{change.Node}").Detail
            ),
            ClusterChangeResult.NotAMember => NotAMember(context, $"{change.Node}"),
            ClusterChangeResult.IsLearner => WrongState(
                $"Node {change.Node} is a learner and cannot be the leader. It becomes a voter when it has caught up."
            ),
            ClusterChangeResult.CannotLead => WrongState(
                $"Node {change.Node} cannot become the leader now: it is unresponsive, is lagging or has a full disk. "
                    + $"The leader is unchanged."
            ),
            ClusterChangeResult.IsTaken => WrongState(
                $"A member with the id {change.Node} or the peer address {change.Peer} already exists. "
                    + $"Use an id that no node has had, and remove the existing member if it is permanently gone."
            ),
            ClusterChangeResult.TooMany => WrongState(
                $"The cluster already has the maximum of {NodeOptions.MaxMembers} members."
            ),
            ClusterChangeResult.LastVoter => WrongState(
                $"Node {change.Node} is the only voter. Add another node first, or stop this one to shut down the cluster."
            ),
            ClusterChangeResult.NoMajority => WrongState(
                $"Removing node {change.Node} would leave no reachable majority{Silent(context, change.Node)}. "
                    + $"First restart or remove the nodes that are down, or add a node."
            ),
            _ => Outcomes.NotApplied(NotAppliedReason.NoLeader),
        };

    private static Problem WrongState(string detail) => new(ProblemCode.WrongState, detail);

    private static Problem NotAMember(RequestContext context, string id) =>
        new(
            ProblemCode.NotFound,
            $"Node {id} is not in the cluster. The members are {string.Join(", ", Members(context).Select(member => member.Id))}."
        );

    /// <summary>Describes the other voters that this node cannot reach, for an error message.</summary>
    private static string Silent(RequestContext context, NodeId except)
    {
        NodeId[] silent =
        [
            .. Members(context)
                .Where(member => member is { IsVoter: true, Reachable: false } && member.Id != except)
                .Select(member => member.Id),
        ];
        return silent.Length == 0
            ? ""
            : $": node {string.Join(", node ", silent)} {(silent.Length == 1 ? "is" : "are")} unreachable";
    }

    private static IReadOnlyList<MemberStatus> Members(RequestContext context) => context.Server.Node.Status().Shards[0].Members;
}

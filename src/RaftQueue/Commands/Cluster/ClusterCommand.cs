using System.CommandLine;
using RaftQueue.Client;
using RaftQueue.Client.Administration;
using RaftQueue.Output;

namespace RaftQueue.Commands;

/// <summary>
/// Shows the cluster as seen by the responding node. Only leaders know the progress of the other members, so they are queried
/// too.
/// </summary>
internal static class ClusterCommand
{
    public static Command Build()
    {
        Command command = ClientCommand.Build(
            "cluster",
            "Show the leader, log positions and members, as seen by the responding node.",
            [],
            static run =>
                run.IsJson ? run.ShowAsync("v1/cluster", ClientJson.Default.ClusterInfo, static _ => { }) : ShowAsync(run)
        );
        command.Add(ClusterMembersCommand.BuildAdd());
        command.Add(ClusterMembersCommand.BuildRemove());
        command.Add(ClusterLeaderCommand.Build());
        command.Add(ClusterUpgradeCommand.Build());
        return command;
    }

    private static async Task<int> ShowAsync(ClientCommand run)
    {
        ClusterInfo seen = await run.Client.Administration.GetClusterAsync();
        IEnumerable<ClusterMember> leaders = seen
            .Shards.SelectMany(shard => shard.Members.Where(member => member.Id == shard.Leader && member.Id != seen.NodeId))
            .DistinctBy(leader => leader.Id);
        ClusterInfo?[] views = await Task.WhenAll(
            leaders.Select(leader => run.QueryNodeAsync(leader.Http, node => node.Administration.GetClusterAsync()))
        );
        Write(seen, [seen, .. views.OfType<ClusterInfo>()]);
        WriteWarnings(seen);
        return ExitCode.Success;
    }

    /// <summary>Prints the cluster's state.</summary>
    /// <param name="cluster">The view of the node that was queried first.</param>
    /// <param name="views">The views of all nodes that responded.</param>
    private static void Write(ClusterInfo cluster, ClusterInfo[] views)
    {
        Console.Out.WriteLine($"cluster {cluster.ClusterId}, as seen by node {cluster.NodeId} (version {cluster.Version})");
        WriteClusterVersion(cluster);
        foreach (ShardInfo shard in cluster.Shards)
        {
            string leader = shard.Leader is { } id ? $"node {id}" : "unknown";
            Console.Out.WriteLine(
                $"shard {shard.Id}: leader {leader}, term {shard.Term}, committed {shard.CommitIndex}, "
                    + $"applied {shard.AppliedIndex}, log ends at {shard.LastIndex}"
            );
            if (shard.Transfer is { } transfer)
                Write($"state at {transfer.Index}", transfer);
            if (shard.IsStateUnconfirmed)
                Console.Out.WriteLine(
                    "  IN DOUBT: this node's state differs from a voter's and no majority is known to agree on one "
                        + "state; no requests are served"
                );
            if (shard.IsLogIncomplete)
                Console.Out.WriteLine(
                    "  part of the log was lost to corruption; until it is recovered, "
                        + "this node does not lead and votes only for nodes that have all of it"
                );
            if (shard.Repair is { } repair)
                Write("repair of corrupt pages", repair);

            ShardInfo? atLeader = views
                .SelectMany(node => node.Shards)
                .FirstOrDefault(other => other.Id == shard.Id && other.Role == "leader");
            var table = new TextTable("  NODE", "ROLE", "HTTP", "PEER", "MATCH", "LAG", "REACHABLE", "VERSION", "PROBLEM");
            foreach (ClusterMember member in shard.Members)
            {
                ClusterMember? known =
                    member.Id == cluster.NodeId ? member : atLeader?.Members.FirstOrDefault(other => other.Id == member.Id);
                table.Add(
                    $"  {member.Id}",
                    member.Role ?? "-",
                    member.Http ?? "-",
                    member.Peer ?? "-",
                    known?.MatchIndex is { } match ? $"{match}" : "-",
                    known is { Reachable: true, Lag: { } lag } ? $"{lag.TotalMilliseconds:0} ms" : "-",
                    member.Reachable ? "yes" : new Cell("no", ConsoleColor.Red),
                    member.Version ?? "-",
                    ProblemsOf(cluster, member) is [_, ..] problems ? new Cell(problems, ConsoleColor.Red) : "-"
                );
            }

            table.Write();
            if (atLeader is null && shard.Members.FirstOrDefault(member => member.Id == shard.Leader) is { } unreached)
                Console.Out.WriteLine(
                    $"  Only the leader knows the members' progress, and this command could not query it at {unreached.Http}. "
                        + "If it has another address from here, pass that as --server."
                );
        }
    }

    private static string ProblemsOf(ClusterInfo cluster, ClusterMember member)
    {
        string?[] problems =
        [
            member.Problem,
            member.IsDiskFull ? "disk_full" : null,
            .. cluster.Warnings.Where(warning => warning.Node == member.Id).Select(warning => warning.Code),
        ];
        return string.Join(',', problems.OfType<string>());
    }

    private static void WriteWarnings(ClusterInfo cluster)
    {
        IEnumerable<ClusterMember> members = cluster.Shards.SelectMany(shard => shard.Members).DistinctBy(member => member.Id);
        foreach (ClusterMember member in members.Where(member => member.IsDiskFull))
        {
            Console.Out.WriteLine($"warning: The disk of node {member.Id} is full.");
            Console.Out.WriteLine("  Free up space. If a majority of the disks are full, new jobs are rejected.");
        }

        foreach (ClusterWarning warning in cluster.Warnings)
        {
            Console.Out.WriteLine($"warning: {warning.Message}");
            Console.Out.WriteLine($"  {warning.Advice}");
        }
    }

    private static void WriteClusterVersion(ClusterInfo cluster)
    {
        if (cluster.ClusterVersion is not { } version)
            return;
        ClusterMember[] members = [.. cluster.Shards.SelectMany(shard => shard.Members).DistinctBy(member => member.Id)];
        int[] behind = [.. members.Where(member => !(member.MaxClusterVersion > version)).Select(member => member.Id)];
        string next =
            behind.Length == members.Length ? ""
            : behind.Length == 0 ? "; every node supports a newer one, so you can run 'raftqueue cluster upgrade'"
            : $"; an upgrade is waiting for node {string.Join(", node ", behind)}";
        Console.Out.WriteLine($"cluster version {version}{next}");
    }

    private static void Write(string what, StateTransfer pages) =>
        Console.Out.WriteLine(
            $"  {what}{(pages.From is { } from ? $" from node {from}" : "")}: {pages.Phase}, "
                + $"{pages.PagesDone} of {pages.PagesNeeded} pages, {pages.Bytes} bytes"
        );
}

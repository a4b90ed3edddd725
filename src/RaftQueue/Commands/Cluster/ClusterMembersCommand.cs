using System.CommandLine;
using RaftQueue.Client;
using RaftQueue.Client.Administration;
using RaftQueue.Output;

namespace RaftQueue.Commands;

internal static class ClusterMembersCommand
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan ProgressInterval = TimeSpan.FromSeconds(5);

    public static Command BuildAdd()
    {
        var node = new Argument<int>("NODE") { Description = "The NodeId of the new node. It must never have been used before." };
        var peer = new Option<string>("--peer")
        {
            Description = "The address at which the other nodes reach the new node.",
            HelpName = "HOST:PORT",
            Required = true,
        };
        var http = new Option<string>("--http")
        {
            Description = "The URL at which clients reach the new node.",
            HelpName = "URL",
            Required = true,
        };
        return ClientCommand.Build(
            "add",
            "Add a node that runs with the Join setting, and wait until it becomes a voter.",
            [node, peer, http],
            async run =>
            {
                int id = run.Parsed.GetValue(node);
                string address = run.Parsed.GetValue(http)!;
                if (!Uri.TryCreate(address, UriKind.Absolute, out Uri? httpAddress))
                    throw new UsageException($"--http is \"{address}\"; expected a URL such as http://node4:8080.");
                await run.Client.Administration.AddMemberAsync(id, run.Parsed.GetValue(peer)!, httpAddress);
                if (await AwaitVoterAsync(run, id) is { } obstacle)
                    return ExitCode.Fail($"{obstacle.Message} {obstacle.Advice}");
                return await run.ShowAsync("v1/cluster", ClientJson.Default.ClusterInfo, _ =>
                    Console.Out.WriteLine($"node {id} is now a voting member")
                );
            }
        );
    }

    public static Command BuildRemove()
    {
        var node = new Argument<int>("NODE") { Description = "The id of the node. It may be running or permanently lost." };
        return ClientCommand.Build("remove", "Remove a node from the cluster. Its process then exits.", [node], async run =>
        {
            int id = run.Parsed.GetValue(node);
            if (!await run.Client.Administration.RemoveMemberAsync(id))
                return ExitCode.Fail($"there is no node {id} in the cluster.");
            // The status is read only on request, because the removed node may be the only one that this client knows.
            if (run.IsJson)
                return await run.ShowAsync("v1/cluster", ClientJson.Default.ClusterInfo, static _ => { });
            Console.Out.WriteLine($"node {id} is removed");
            return ExitCode.Success;
        });
    }

    /// <summary>Returns null once the node is a voter, or the warning that explains why it cannot become one.</summary>
    private static async Task<ClusterWarning?> AwaitVoterAsync(ClientCommand run, int id)
    {
        var progress = new ProgressLine(ProgressInterval);
        ClusterWarning? obstacle;
        while (true)
        {
            ClusterInfo cluster = await run.Client.Administration.GetClusterAsync();
            ClusterMember?[] seen = [.. cluster.Shards.Select(shard => shard.Members.FirstOrDefault(member => member.Id == id))];
            obstacle = cluster.Warnings.FirstOrDefault(each => each.Node == id && each.Code == "other_cluster");
            if (obstacle is not null || Array.TrueForAll(seen, member => member?.Role == "voter"))
                break;
            bool isConnected = cluster.NodeId == id || seen.Any(member => member?.Reachable == true);
            if (progress.IsDue)
            {
                progress.Show(
                    isConnected
                        ? $"node {id} is a learner and is catching up …"
                        : $"node {id} is not connected: start it with Join, the current Members and an empty data directory …"
                );
            }

            await Task.Delay(PollInterval);
        }

        progress.End();
        return obstacle;
    }
}

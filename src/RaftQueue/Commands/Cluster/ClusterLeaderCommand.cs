using System.CommandLine;
using RaftQueue.Client;

namespace RaftQueue.Commands;

internal static class ClusterLeaderCommand
{
    public static Command Build()
    {
        var node = new Argument<int>("NODE") { Description = "The id of the node that should become the leader." };
        var shard = new Option<int?>("--shard")
        {
            Description = "Transfer only this shard. Default: all shards.",
            HelpName = "N",
        };
        return ClientCommand.Build(
            "leader",
            "Transfer leadership to a node and wait until it is the leader.",
            [node, shard],
            async run =>
            {
                int to = run.Parsed.GetValue(node);
                int? one = run.Parsed.GetValue(shard);
                if (one is null)
                    await run.Client.Administration.TransferLeadershipAsync(to);
                else
                    await run.Client.Administration.TransferLeadershipAsync(to, one.Value);
                string what = one is null ? "" : $" shard {one}";
                return await run.ShowAsync("v1/cluster", ClientJson.Default.ClusterInfo, _ =>
                    Console.Out.WriteLine($"node {to} leads{what}")
                );
            }
        );
    }
}

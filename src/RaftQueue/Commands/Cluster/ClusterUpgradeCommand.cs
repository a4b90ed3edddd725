using System.CommandLine;
using System.Text.Json.Nodes;
using RaftQueue.Output;

namespace RaftQueue.Commands;

internal static class ClusterUpgradeCommand
{
    public static Command Build() =>
        ClientCommand.Build(
            "upgrade",
            "Raise the cluster version after every node has been updated. This enables the features of the new release. "
                + "It cannot be undone: the previous release can no longer read the data.",
            [],
            static async run =>
            {
                int? before = (await run.Client.Administration.GetClusterAsync()).ClusterVersion;
                int version = await run.Client.Administration.UpgradeClusterAsync();
                if (run.IsJson)
                    JsonLine.Write(new JsonObject { ["clusterVersion"] = version });
                else if (before == version)
                    Console.Out.WriteLine($"the cluster version is already {version}, the newest that the nodes support");
                else
                    Console.Out.WriteLine($"the cluster version is now {version}");
                return ExitCode.Success;
            }
        );
}

using System.CommandLine;
using RaftQueue.Server.Hosting;

namespace RaftQueue.Commands;

/// <summary>Creates the data directory of one node of a new cluster from a backup.</summary>
internal static class RestoreCommand
{
    public static Command Build()
    {
        var file = new Argument<string>("FILE") { Description = "A backup file created by 'raftqueue backup'." };
        var config = new Option<string>("--config")
        {
            Description = "The node's settings file. Its DataDirectory must be empty.",
            HelpName = "FILE",
        };
        var withoutTokens = new Option<bool>(RaftQueueRestore.WithoutTokensOption)
        {
            Description =
                "Leave out the backup's access tokens, so that none that was revoked later becomes valid again. "
                + "Pass this for every node or for none.",
        };
        var command = new Command(
            "restore",
            "Create a node's data directory from a backup. To start a new cluster, "
                + "run this for every node with the same file, and then start the nodes."
                + " Other settings are read as for 'serve'."
        )
        {
            file,
            config,
            withoutTokens,
        };
        command.SetAction(parsed =>
        {
            string[] settings = parsed.GetValue(config) is { } path ? ["--config", path] : [];
            return RaftQueueRestore.Run(
                parsed.GetValue(file)!,
                parsed.GetValue(withoutTokens) ? [.. settings, withoutTokens.Name] : settings
            );
        });
        return command;
    }
}

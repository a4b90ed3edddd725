using System.CommandLine;

namespace RaftQueue.Help;

internal static class CommandName
{
    /// <summary>Returns a command's full name as the user types it, such as <c>raftqueue queues set</c>.</summary>
    public static string Of(Command command) =>
        command is RootCommand ? "raftqueue" : $"{Of(command.Parents.OfType<Command>().Single())} {command.Name}";
}

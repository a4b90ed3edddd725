using System.CommandLine;
using System.CommandLine.Parsing;

namespace RaftQueue.Commands;

/// <summary>
/// Rejects a command's own options and arguments before one of its subcommands. The parser accepts them there, but the
/// subcommand would ignore them, so that <c>jobs --type a delete q</c> would delete jobs of every type.
/// </summary>
internal static class MisplacedInput
{
    public static void Install(Command command)
    {
        foreach (Command subcommand in command.Subcommands)
        {
            subcommand.Validators.Add(Reject);
            Install(subcommand);
        }
    }

    private static void Reject(CommandResult result)
    {
        for (var parent = result.Parent as CommandResult; parent is not null; parent = parent.Parent as CommandResult)
        {
            foreach (SymbolResult input in parent.Children)
            {
                string? name = input switch
                {
                    OptionResult { Implicit: false, Option: { Recursive: false, Action: null } option } => option.Name,
                    ArgumentResult { Tokens.Count: > 0 } argument => argument.Argument.Name,
                    _ => null,
                };
                if (name is not null)
                    result.AddError($"{name} before '{result.Command.Name}' would be ignored; put it after the subcommand.");
            }
        }
    }
}

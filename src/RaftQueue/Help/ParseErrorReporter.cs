using System.CommandLine;
using System.CommandLine.Help;
using System.CommandLine.Invocation;
using System.CommandLine.Parsing;
using RaftQueue.Output;
using RaftQueue.Relay;

namespace RaftQueue.Help;

internal static class ParseErrorReporter
{
    public static void Report(ParseResult parsed)
    {
        string command = CommandName.Of(parsed.CommandResult.Command);
        IReadOnlyList<string> unknown = parsed.UnmatchedTokens;
        if (unknown.Count > 0)
        {
            // Report only the first unknown word, because it is usually the reason why the rest is unknown.
            string[] suggestions = Suggestions(parsed);
            string alternatives = string.Join(" or ", suggestions.Select(name => $"'{name}'"));
            string hint = suggestions.Length > 0 ? $" Did you mean {alternatives}?" : "";
            Colored.WriteError(
                $"unknown command or option '{DatabaseAddress.WithoutPasswords(unknown[0])}' for '{command}'.{hint}"
            );
        }
        else if (parsed is { CommandResult.Command: RootCommand, Tokens.Count: 0 })
        {
            ((HelpPage)parsed.RootCommandResult.Command.Options.OfType<HelpOption>().Single().Action!).Write(
                parsed,
                Console.Error
            );
            return;
        }
        else
        {
            foreach (ParseError error in parsed.Errors)
                Colored.WriteError(DatabaseAddress.WithoutPasswords(error.Message));
        }

        Console.Error.WriteLine($"Try '{command} --help'.");
    }

    /// <summary>
    /// Returns the names closest to the first unknown word. System.CommandLine computes them but only prints them, one per line
    /// below a sentence, so they are parsed from its output.
    /// </summary>
    private static string[] Suggestions(ParseResult parsed)
    {
        using var text = new StringWriter();
        parsed.InvocationConfiguration.Output = text;
        parsed.InvocationConfiguration.Error = TextWriter.Null;
        new ParseErrorAction { ShowHelp = false }.Invoke(parsed);
        string[] lines = text.ToString().Split(Environment.NewLine);
        return lines[0].Contains($"'{parsed.UnmatchedTokens[0]}'", StringComparison.Ordinal)
            ? [.. lines.Skip(1).TakeWhile(line => line.Length > 0 && !line.Contains(' ', StringComparison.Ordinal))]
            : [];
    }
}

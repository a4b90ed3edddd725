using System.CommandLine;
using System.CommandLine.Completions;
using System.CommandLine.Parsing;
using RaftQueue.Client;
using RaftQueue.Commands;

namespace RaftQueue.Help;

/// <summary>
/// Adds shell completion to every queue name on the command line, and prevents a mistyped option from being accepted as a queue
/// name.
/// </summary>
internal static class QueueNames
{
    /// <summary>The maximum time that tab completion waits for the cluster.</summary>
    private static readonly TimeSpan CompletionTimeout = TimeSpan.FromSeconds(1);

    public static void Install(Command command)
    {
        foreach (Argument argument in command.Arguments.Where(argument => argument.Name == "QUEUE"))
        {
            // without an explicit help name, the help page would fetch the queue names and list them as the allowed values
            argument.HelpName ??= argument.Name;
            argument.CompletionSources.Add(Complete);
            argument.Validators.Add(RejectOptions);
        }

        foreach (Option option in command.Options.Where(option => option.Name == "--queue"))
            option.CompletionSources.Add(Complete);
        foreach (Command child in command.Subcommands)
            Install(child);
    }

    private static void RejectOptions(ArgumentResult result)
    {
        if (result.Tokens.FirstOrDefault(token => token.Value.StartsWith("--", StringComparison.Ordinal)) is { } unknown)
            result.AddError($"unknown option {unknown.Value}.");
    }

    private static IEnumerable<CompletionItem> Complete(CompletionContext context)
    {
        using var timeout = new CancellationTokenSource(CompletionTimeout);
        try
        {
            using RaftQueueClient client = new ClientSettings().Connect(context.ParseResult);
            return
            [
                .. client
                    .Administration.GetQueuesAsync(timeout.Token)
                    .GetAwaiter()
                    .GetResult()
                    .Select(queue => new CompletionItem(queue.Name)),
            ];
        }
        catch (Exception exception) when (exception is RaftQueueException or OperationCanceledException or UsageException)
        {
            return []; // shell completion has no way to display errors
        }
    }
}

using System.CommandLine;
using System.ComponentModel;
using System.Text.Unicode;
using RaftQueue.Client;
using RaftQueue.Help;
using RaftQueue.Init;
using RaftQueue.Output;
using RaftQueue.Server.Hosting;
using RaftQueue.Top;

namespace RaftQueue.Commands;

/// <summary>
/// The <c>raftqueue</c> command. It parses the command line, runs the subcommand, and converts failures into an exit code and a
/// one-line message.
/// </summary>
internal static class RaftQueueCommand
{
    public static async Task<int> RunAsync(string[] args)
    {
        if (HasLostBytes(args))
        {
            Colored.WriteError("an argument is not UTF-8; convert it, for example with iconv.");
            return ExitCode.UsageError;
        }

        // Everything after `--` is passed verbatim to the command that `work` runs.
        int dashes = args is ["work", ..] ? Array.IndexOf(args, "--") : -1;
        string[] childCommand = dashes < 0 ? [] : args[(dashes + 1)..];
        string[] own = dashes < 0 ? args : args[..dashes];
        if (own is ["help", .. string[] about])
            own = [.. about, "--help"];

        // The server parses its own settings, because an option such as `--RaftQueue:NodeId=2` cannot be declared here.
        bool asksForHelp = own.Any(arg => arg is "-h" or "-?" or "--help");
        if (own is ["serve", ..] && !asksForHelp)
            return await ServeCommand.RunAsync(own[1..]);
        if (own is ["restore", [not '-', ..] file, .. string[] settings] && !asksForHelp)
            return RaftQueueRestore.Run(file, settings);

        RootCommand root = Build(childCommand);
        ParseResult parsed = root.Parse(
            [.. WithEmptyValues(own)],
            new ParserConfiguration { EnablePosixBundling = false, ResponseFileTokenReplacer = null }
        );
        if (parsed.Errors.Count > 0)
        {
            ParseErrorReporter.Report(parsed);
            return ExitCode.UsageError;
        }

        return await InvokeAsync(parsed);
    }

    /// <summary>The runtime decodes arguments as UTF-8 in every locale, and replaces invalid bytes with U+FFFD.</summary>
    private static bool HasLostBytes(string[] args) =>
        OperatingSystem.IsLinux()
        && args.Any(arg => arg.Contains('\uFFFD'))
        && !Utf8.IsValid(File.ReadAllBytes("/proc/self/cmdline"));

    /// <summary>
    /// Makes empty option values explicit. Otherwise the parser would use the next word as the value in <c>--type= mail</c>, and
    /// a command could cancel jobs outside the intended queue.
    /// </summary>
    private static IEnumerable<string> WithEmptyValues(string[] args)
    {
        int end = Array.IndexOf(args, "--") is var dashes and >= 0 ? dashes : args.Length;
        return args.SelectMany(
            (arg, i) =>
                i < end && arg is ['-', _, .., '=' or ':'] && arg.IndexOfAny(['=', ':']) == arg.Length - 1
                    ? new[] { arg[..^1], "" }
                    : [arg]
        );
    }

    private static async Task<int> InvokeAsync(ParseResult parsed)
    {
        try
        {
            return await parsed.InvokeAsync(
                new InvocationConfiguration { EnableDefaultExceptionHandler = false, ProcessTerminationTimeout = null }
            );
        }
        catch (UsageException exception)
        {
            Colored.WriteError(exception.Message);
            return ExitCode.UsageError;
        }
        catch (RaftQueueException exception)
        {
            return Report(exception);
        }
        catch (Exception exception)
            when (exception is IOException or UnauthorizedAccessException or OperationCanceledException or Win32Exception)
        {
            return ExitCode.Fail(exception.Message);
        }
    }

    /// <summary>Prints a failed request's error and returns the matching exit code.</summary>
    public static int Report(RaftQueueException exception)
    {
        Colored.WriteError($"{exception.Code}: {exception.Message.ReplaceLineEndings(" ")}");
        if (ClientSettings.HintFor(exception) is { } hint)
            Colored.WriteError(hint);
        if (!exception.IsOutcomeUnknown)
            return exception.Code == "invalid_request" ? ExitCode.UsageError : ExitCode.Failed;
        Colored.WriteError("the request may or may not have taken effect.");
        return ExitCode.OutcomeUnknown;
    }

    internal static RootCommand Build(string[] childCommand)
    {
        var root = new RootCommand("RaftQueue: a durable, Raft-replicated job queue that needs no external database.")
        {
            DevCommand.Build(),
            InitCommand.Build(),
            ServeCommand.Build(),
            EnqueueCommand.Build(),
            ImportCommand.Build(),
            WorkCommand.Build(childCommand),
            JobCommand.Build(),
            JobsCommand.Build(),
            QueuesCommand.Build(),
            LimitsCommand.Build(),
            QuotasCommand.Build(),
            SchedulesCommand.Build(),
            ClusterCommand.Build(),
            TokensCommand.Build(),
            AuditCommand.Build(),
            BackupCommand.Build(),
            RestoreCommand.Build(),
            CheckCommand.Build(),
            HealthCommand.Build(),
            BenchCommand.Build(),
            TopCommand.Build(),
            EventsCommand.Build(),
            RelayCommand.Build(),
            CompletionCommand.Build(),
        };
        HelpPage.Install(root);
        QueueNames.Install(root);
        MisplacedInput.Install(root);
        return root;
    }
}

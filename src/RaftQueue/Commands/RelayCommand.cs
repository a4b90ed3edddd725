using System.CommandLine;
using System.Data.Common;
using OpenTelemetry;
using OpenTelemetry.Metrics;
using RaftQueue.Client;
using RaftQueue.Outbox;
using RaftQueue.Relay;
using RaftQueue.Server.Observability;

namespace RaftQueue.Commands;

/// <summary>Enqueues the jobs that applications have written to the outbox table in their database.</summary>
internal static class RelayCommand
{
    private const string Variable = "RAFTQUEUE_DATABASE";

    private static readonly Argument<string?> Database = new("DATABASE")
    {
        Description =
            $"The database that holds the outbox: postgres://USER:PASSWORD@HOST/NAME or mysql://… Prefer {Variable}, "
            + $"because other users of this machine can read command lines.",
        Arity = ArgumentArity.ZeroOrOne,
    };

    private static readonly Option<bool> Drain = new("--drain")
    {
        Description = "Stop when the outbox is empty. Fail if rejected rows remain, or if a signal arrives first.",
    };

    private static readonly Option<string?> Schema = new("--schema")
    {
        Description = "The database schema that contains the outbox tables. Default: that of the connection.",
        HelpName = "NAME",
    };

    private static readonly Option<string?> PrintSchema = new("--print-schema")
    {
        Description = "Print the SQL that creates the outbox tables for postgres or mysql, and exit.",
        HelpName = "KIND",
    };

    public static Command Build()
    {
        PrintSchema.AcceptOnlyFromAmong("postgres", "mysql");
        var command = new Command("relay", "Relay jobs from a transactional outbox table in PostgreSQL or MySQL to the cluster.")
        {
            Database,
            Drain,
            Schema,
            PrintSchema,
        };
        var settings = new ClientSettings();
        settings.AddServersTo(command);
        command.SetAction((parsed, _) => RunAsync(settings, parsed));
        return command;
    }

    private static async Task<int> RunAsync(ClientSettings settings, ParseResult parsed)
    {
        string? schema = parsed.GetValue(Schema);
        if (parsed.GetValue(PrintSchema) is { } kind)
        {
            Console.Out.WriteLine(kind == "postgres" ? OutboxSchema.PostgreSql(schema) : OutboxSchema.MySql(schema));
            return ExitCode.Success;
        }

        string address = parsed.GetValue(Database)
            ?? Environment.GetEnvironmentVariable(Variable)
            ?? throw new UsageException($"DATABASE is missing, and {Variable} is not set.");
        await using DbDataSource database = DatabaseAddress.Open(address);
        using RaftQueueClient client = settings.ConnectSilently(parsed);
        using MeterProvider? metrics = OtlpExport.IsConfigured
            ? Sdk.CreateMeterProviderBuilder()
                .AddMeter("RaftQueue.Outbox")
                .AddLoggedOtlpExporter(new StandardErrorLogger())
                .Build()
            : null;
        using var signals = new StopSignals();
        var relay = new OutboxRelay(database, client, new StandardErrorLogger(), schema);
        try
        {
            await (parsed.GetValue(Drain) ? relay.DrainAsync(signals.Stop) : relay.RunAsync(signals.Stop)).WaitAsync(
                signals.Abort
            );
            return ExitCode.Success;
        }
        catch (OperationCanceledException) when (signals.Stop.IsCancellationRequested)
        {
            return ExitCode.Fail("interrupted; rows may remain in the outbox.");
        }
        catch (DbException exception)
        {
            return ExitCode.Fail($"the outbox tables cannot be used: {exception.Message.ReplaceLineEndings(" ")}");
        }
    }
}

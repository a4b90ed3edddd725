using System.CommandLine;
using RaftQueue.Client;
using RaftQueue.Client.Administration;
using RaftQueue.Output;

namespace RaftQueue.Commands;

/// <summary>Lists the tokens. Subcommands create, rotate or revoke a token.</summary>
internal static class TokensCommand
{
    internal static readonly Argument<string> Name = new("NAME") { Description = "The token's name." };

    private static readonly Option<bool> Older = new("--older")
    {
        Description = "Revoke only the older of two secrets, to complete a rotation.",
    };

    private static readonly Option<bool> Newer = new("--newer")
    {
        Description = "Revoke only the newer of two secrets, to abort a rotation.",
    };

    public static Command Build()
    {
        Command command = ClientCommand.Build("tokens", "List the tokens with their permissions and last use.", [], static run =>
            run.ShowListAsync("v1/tokens", "tokens", ClientJson.Default.TokenInfo, WriteTable)
        );
        command.Add(TokenCreateCommand.BuildCreate());
        command.Add(TokenCreateCommand.BuildRotate());
        command.Add(
            ClientCommand.Build("revoke", "Revoke a token, or one of its two secrets.", [Name, Older, Newer], RevokeAsync)
        );
        return command;
    }

    public static int NotFound(string name) => ExitCode.Fail($"there is no token {name}.");

    public static string RoleName(TokenRole role) => role.ToString().ToLowerInvariant();

    private static async Task<int> RevokeAsync(ClientCommand run)
    {
        Func<string, CancellationToken, Task<bool>> revoke = (run.Parsed.GetValue(Older), run.Parsed.GetValue(Newer)) switch
        {
            (false, false) => run.Client.Administration.DeleteTokenAsync,
            (true, false) => run.Client.Administration.DeleteOlderSecretAsync,
            (false, true) => run.Client.Administration.DeleteNewerSecretAsync,
            _ => throw new UsageException("--older and --newer cannot be used together; omit both to revoke the whole token."),
        };
        string name = run.Parsed.GetValue(Name)!;
        try
        {
            return await revoke(name, CancellationToken.None) ? ExitCode.Success : NotFound(name);
        }
        catch (RaftQueueException exception) when (exception.IsOutcomeUnknown)
        {
            int code = RaftQueueCommand.Report(exception);
            Colored.WriteError("repeat the command. If it then finds nothing to revoke, the revocation is complete.");
            return code;
        }
    }

    private static void WriteTable(IReadOnlyList<TokenInfo> tokens)
    {
        var table = new TextTable("NAME", "SECRET", "ROLES", "QUEUES", "PAYLOADS", "CREATED", "EXPIRES", "LAST USED");
        foreach (TokenInfo token in tokens)
        {
            Add(table, token.Name, token.Older is null ? "" : "newer", token);
            if (token.Older is { } older)
                Add(table, token.Name, "older", older);
        }

        table.Write("No tokens yet. Create one with 'raftqueue tokens create'.");
    }

    private static void Add(TextTable table, string name, string which, SecretInfo secret)
    {
        DateTimeOffset now = DateTimeOffset.UtcNow;
        table.Add(
            name,
            which,
            string.Join(',', secret.Roles.Select(RoleName)),
            string.Join(',', secret.Queues),
            secret.Payloads ? "yes" : "no",
            $"{Durations.Approximate(now - secret.CreatedAt)} ago",
            secret.ExpiresAt is not { } end ? new Cell("never")
                : end > now ? new Cell($"in {Durations.Approximate(end - now)}")
                : new Cell("expired", ConsoleColor.Red),
            secret.LastUsedAt is { } used ? $"{Durations.Approximate(now - used)} ago" : "never"
        );
    }
}

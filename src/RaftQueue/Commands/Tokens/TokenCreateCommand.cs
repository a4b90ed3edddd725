using System.CommandLine;
using System.Text.Json.Nodes;
using RaftQueue.Client;
using RaftQueue.Client.Administration;
using RaftQueue.Output;
using RaftQueue.Primitives;

namespace RaftQueue.Commands;

/// <summary>Creates and rotates tokens. Only the secret goes to standard output, so that a script can capture it.</summary>
internal static class TokenCreateCommand
{
    private static readonly Option<string[]> Roles = new("--role")
    {
        Description = "What the token may do. Can be repeated, because only admin includes the other roles.",
        HelpName = "read|enqueue|work|complete|operate|backup|metrics|admin",
        Required = true,
    };

    private static readonly Option<string[]> Queues = new("--queue")
    {
        Description =
            "A queue that the roles apply to, a prefix such as 'billing-*', or '*' for all queues. Can be repeated. "
            + "Required unless the role is admin, backup or metrics.",
        HelpName = "PATTERN",
    };

    private static readonly Option<bool> Payloads = new("--payloads")
    {
        Description = "Let the token see the payloads, results and headers of the jobs and schedules that it can read.",
    };

    private static readonly Option<TimeSpan?> ExpiresIn = Durations.Option(
        "--expires-in",
        "90d",
        "Make the secret expire after this duration."
    );

    private static readonly Option<DateTimeOffset?> ExpiresAt = Times.Option(
        "--expires-at",
        "Make the secret expire at this time (RFC 3339; UTC if there is no offset)."
    );

    static TokenCreateCommand() =>
        Roles.AcceptOnlyFromAmong("read", "enqueue", "work", "complete", "operate", "backup", "metrics", "admin");

    public static Command BuildCreate() =>
        ClientCommand.Build(
            "create",
            "Create a token and print its secret, which is shown only once.",
            [TokensCommand.Name, Roles, Queues, Payloads, ExpiresIn, ExpiresAt],
            CreateAsync
        );

    public static Command BuildRotate() =>
        ClientCommand.Build(
            "rotate",
            "Print a second secret with the same permissions and lifetime. The older secret stays valid until it is revoked.",
            [TokensCommand.Name, ExpiresIn, ExpiresAt],
            RotateAsync
        );

    private static async Task<int> CreateAsync(ClientCommand run)
    {
        ParseResult parsed = run.Parsed;
        TokenRole[] roles = [.. parsed.GetValue(Roles)!.Select(SnakeCaseEnumConverter<TokenRole>.Parse).Distinct()];
        string[] queues =
            parsed.GetValue(Queues) is { Length: > 0 } given ? given
            : roles.Contains(TokenRole.Admin) || roles.All(static role => role is TokenRole.Backup or TokenRole.Metrics) ? ["*"]
            : throw new UsageException("--queue is missing; pass the token's queues, or --queue '*' for all queues.");
        var token = new NewToken(parsed.GetValue(TokensCommand.Name)!, roles, queues)
        {
            Payloads = parsed.GetValue(Payloads),
            ExpiresAt = Expiry(parsed),
        };
        return await SendAsync(run, token, await FindAsync(run, token.Name));
    }

    private static async Task<int> RotateAsync(ClientCommand run)
    {
        string name = run.Parsed.GetValue(TokensCommand.Name)!;
        DateTimeOffset? expiry = Expiry(run.Parsed);
        if (await FindAsync(run, name) is not { } current)
            return TokensCommand.NotFound(name);
        var token = new NewToken(name, current.Roles, current.Queues)
        {
            Payloads = current.Payloads,
            ExpiresAt = expiry ?? (current.ExpiresAt is { } end ? FromNow(end - current.CreatedAt) : null),
        };
        return await SendAsync(run, token, current);
    }

    private static DateTimeOffset? Expiry(ParseResult parsed) =>
        parsed.GetValue(ExpiresIn) is not { } lifetime ? parsed.GetValue(ExpiresAt)
        : parsed.GetValue(ExpiresAt) is null ? FromNow(lifetime)
        : throw new UsageException("--expires-in and --expires-at cannot be used together.");

    private static DateTimeOffset FromNow(TimeSpan lifetime)
    {
        DateTimeOffset now = DateTimeOffset.UtcNow;
        return lifetime < DateTimeOffset.MaxValue - now
            ? now + lifetime
            : throw new UsageException("the secret would expire after the year 9999; pass a shorter --expires-in.");
    }

    private static async Task<TokenInfo?> FindAsync(ClientCommand run, string name) =>
        (await run.Client.Administration.GetTokensAsync()).FirstOrDefault(token => token.Name == name);

    /// <param name="current">The token that already has this name, or null if there is none.</param>
    private static async Task<int> SendAsync(ClientCommand run, NewToken token, TokenInfo? current)
    {
        bool addsSecret = current is not null && !(current.ExpiresAt <= DateTimeOffset.UtcNow);
        string revoke = $"raftqueue tokens revoke {token.Name}";
        try
        {
            Write(await run.Client.Administration.CreateTokenAsync(token), run.IsJson);
        }
        catch (RaftQueueException exception) when (exception.IsOutcomeUnknown)
        {
            int code = RaftQueueCommand.Report(exception);
            Colored.WriteError(
                $"if 'raftqueue tokens' lists a new secret for {token.Name}, it cannot be shown again. "
                    + $"Revoke it with '{revoke}{(addsSecret ? " --newer" : "")}' before you repeat the command."
            );
            return code;
        }

        if (addsSecret)
            Console.Error.WriteLine(
                $"{token.Name} now has two secrets. When all clients use the new one, run '{revoke} --older'."
            );
        return ExitCode.Success;
    }

    private static void Write(CreatedToken token, bool json)
    {
        if (!json)
        {
            Console.Out.WriteLine(token.Secret);
            return;
        }

        JsonLine.Write(
            new JsonObject
            {
                ["token"] = token.Secret,
                ["name"] = token.Name,
                ["roles"] = token.Roles.ToJsonArray(static role => TokensCommand.RoleName(role)),
                ["queues"] = token.Queues.ToJsonArray(static queue => queue),
                ["payloads"] = token.Payloads,
                ["createdAt"] = Times.Text(token.CreatedAt),
                ["expiresAt"] = Times.Text(token.ExpiresAt),
            }
        );
    }
}

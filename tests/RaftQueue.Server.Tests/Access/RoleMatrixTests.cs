using System.Text.RegularExpressions;
using Microsoft.AspNetCore.Routing;
using RaftQueue.Faktory.Tests.Support;
using RaftQueue.Server.Tests.Support;
using Row = RaftQueue.Server.Tests.Access.RoleMatrix.Row;

namespace RaftQueue.Server.Tests.Access;

public sealed class RoleMatrixTests(SecuredCluster cluster) : IClassFixture<SecuredCluster>
{
    private const string SqsRoute = "POST /";

    private static readonly string[] Roles = ["read", "enqueue", "work", "operate", "backup", "metrics", "complete", "admin"];

    private readonly Dictionary<string, ApiClient> _clients = [];
    private readonly List<string> _violations = [];
    private readonly List<string> _expectedAudit = [];

    /// <summary>Sends a request, and returns its outcome and the text of the response.</summary>
    private delegate Task<(string Outcome, string Text)> Send(ApiClient client, string action, string? body);

    /// <summary>
    /// Makes every request with each role and without a token. A new route, action or command fails this test until it has a row
    /// in <see cref="RoleMatrix"/>.
    /// </summary>
    [Fact]
    [Trait("Category", "Long")]
    public async Task EveryRequestNeedsItsRoleAndOnlyPrivilegedAndDeniedRequestsAreAudited()
    {
        string[] routes =
        [
            .. cluster
                .HostOf(1)
                .Routes.SelectMany(
                    static route => route.Metadata.GetRequiredMetadata<IHttpMethodMetadata>().HttpMethods,
                    static (route, method) => $"{method} {route.RoutePattern.RawText}"
                ),
        ];
        Row[] http =
        [
            .. RoleMatrix.Http.SelectMany(WithHead),
            .. routes
                .Where(static route => Regex.IsMatch(route, "^(?:GET|HEAD) /assets/", RegexOptions.NonBacktracking))
                .Select(static route => new Row(route, RoleMatrix.Public)),
        ];
        AssertComplete(routes.Except([SqsRoute]), http);
        AssertComplete(Sqs.Actions.SqsAction.Names, RoleMatrix.Sqs);
        AssertComplete(Faktory.Commands.Command.Names, RoleMatrix.Faktory);

        foreach (string role in Roles)
        {
            _clients[role] = await cluster.Admin.CreateTokenAsync(role, role, role is "admin" or "backup" ? "*" : "q-*");
            _clients[$"{role}-all"] = await cluster.Admin.CreateTokenAsync($"{role}-all", role);
        }

        var resources = new MatrixResources(cluster, _clients["enqueue"]);
        foreach (Row row in RoleMatrix.Sqs)
            await WalkAsync(row, resources, new Protocol("SQS", SendSqsAsync, "InvalidClientTokenId", "AccessDenied"));
        foreach (Row row in RoleMatrix.Faktory)
            await WalkAsync(row, resources, new Protocol("Faktory", SendFaktoryAsync, "unauthorized", "forbidden"));
        foreach (Row row in http)
            await WalkAsync(row, resources, new Protocol("HTTP", SendHttpAsync, "unauthorized", "forbidden"));
        Assert.True(_violations.Count == 0, string.Join('\n', _violations));

        IEnumerable<string> audit = (await cluster.Admin.AuditAsync())
            .Where(static entry => (string?)entry["token"] is not ("AdminToken" or null))
            .Select(static entry => $"{entry["token"]} {entry["role"]} {entry["protocol"]} {entry["action"]} {entry["outcome"]}");
        Assert.Equal(_expectedAudit, audit.Reverse());
    }

    private static Row[] WithHead(Row row) =>
        row.Name.StartsWith("GET ", StringComparison.Ordinal) ? [row, row with { Name = $"HEAD {row.Name[4..]}" }] : [row];

    private static void AssertComplete(IEnumerable<string> served, Row[] rows) =>
        Assert.Equal(
            served.Order(StringComparer.Ordinal),
            rows.Select(static row => row.Name).Distinct().Order(StringComparer.Ordinal)
        );

    /// <summary>The refused callers go first, and the first allowed caller then finds the same resource unchanged.</summary>
    private async Task WalkAsync(Row row, MatrixResources resources, Protocol protocol)
    {
        (string Action, string? Body)? request = null;
        foreach (string? role in Roles.Prepend(null).OrderBy(row.Allows))
        {
            (string action, string? body) = request ??= (
                await resources.ExpandAsync(Regex.Replace(row.Name, "{\\w+}", _ => row.Parameter, RegexOptions.NonBacktracking)),
                row.Body is null ? null : await resources.ExpandAsync(row.Body)
            );
            string? token = row.NeedsAllQueues && role is not null ? $"{role}-all" : role;
            (string outcome, string text) = await protocol.Send(
                token is null ? cluster.Admin.As(null) : _clients[token],
                action + await resources.ExpandAsync(row.Query),
                body
            );
            string expected =
                row.Allows(role) ? row.Outcome
                : role is null ? protocol.Unauthorized
                : protocol.Forbidden;
            if (outcome != expected || (row.Allows(role) && !text.Contains(row.Shows, StringComparison.Ordinal)))
                _violations.Add($"{action} {body} with {token ?? "no token"}: expected {expected}, but got {outcome}: {text}");
            if (role is not null && ((row.IsAudited && role != row.UnauditedRole) || !row.Allows(role)))
                _expectedAudit.Add($"{token} {row.AuditedRole} {protocol.Name} {action} {expected}");
            if (row.Allows(role))
                request = null;
        }
    }

    /// <summary>The outcome is derived from the status code, because the response to HEAD has no body.</summary>
    private static async Task<(string, string)> SendHttpAsync(ApiClient client, string action, string? body)
    {
        Reply reply = await client.SendAsync(action, body);
        string outcome = reply.Status switch
        {
            < 300 => "ok",
            401 => "unauthorized",
            403 => "forbidden",
            _ => $"{reply.Status}",
        };
        return (outcome, reply.Text);
    }

    private static async Task<(string, string)> SendSqsAsync(ApiClient client, string action, string? body)
    {
        Reply reply = await client.SqsAsync(action, body!);
        return (ApiClient.SqsOutcomeOf(reply), reply.Text);
    }

    private static async Task<(string, string)> SendFaktoryAsync(ApiClient client, string action, string? body)
    {
        string line = $"{action} {body}".TrimEnd();
        if (client.Token is null)
        {
            using FaktoryClient stranger = await FaktoryClient.DialAsync(client.FaktoryAddress);
            await stranger.WriteAsync($"HELLO {{\"v\":2}}\r\n{line}\r\n");
            string responses = $"{await stranger.ReadAsync()}{await stranger.ReadAsync()}";
            return (responses == "-ERR Invalid password" ? "unauthorized" : "ok", responses);
        }

        using FaktoryClient connection = await client.ConnectAsync();
        string response = (await connection.RequestAsync(line))!;
        string outcome =
            response[0] != '-' ? "ok"
            : response.Contains("requires the role", StringComparison.Ordinal) ? "forbidden"
            : "error";
        return (outcome, response);
    }

    /// <param name="Unauthorized">The outcome for a caller without a token.</param>
    /// <param name="Forbidden">The outcome for a caller without the role.</param>
    private sealed record Protocol(string Name, Send Send, string Unauthorized, string Forbidden);
}

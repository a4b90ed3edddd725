using System.Text;
using RaftQueue.Jobs;
using RaftQueue.JobService;
using RaftQueue.Server.Contracts;

namespace RaftQueue.Server.Http;

/// <summary>
/// The header <c>RaftQueue-Act-As: USER;ROLES;QUEUES;PAYLOADS</c>, such as <c>ada%40example.org;read,operate;mail-*;true</c>,
/// with which an application's dashboard names its user. The header can only narrow the permissions of the request's token.
/// </summary>
/// <remarks>
/// Any token may send it, because it grants nothing. The user's name is only as trustworthy as the token's holder, so an audit
/// entry keeps the token's name.
/// </remarks>
internal static class ActingUser
{
    /// <summary>
    /// The header is required under this path. A request there fails, instead of having all rights of the token, if a proxy
    /// removes the header or the node is too old to know it.
    /// </summary>
    public const string PathBase = "/as-user";

    private const string Header = "RaftQueue-Act-As";
    private const int MaxEscapedNameLength = 400;
    private const Roles UserRoles = Roles.Read | Roles.Operate | Roles.Enqueue;

    private static readonly Problem Malformed = Problem.Invalid(
        $"{Header} must have a user's name of at most {MaxEscapedNameLength} escaped characters, "
            + "roles (read, operate or enqueue), "
            + $"1 to {QueuePatterns.MaxCount} queue patterns, and whether payloads may be read, separated by semicolons."
    );

    /// <summary>Replaces the request's caller if the header is present. Returns a problem if it is malformed.</summary>
    public static Problem? Apply(RequestContext context)
    {
        if (!context.Http.Request.Headers.TryGetValue(Header, out var header))
            return context.Http.Request.PathBase.HasValue ? Malformed : null;
        if (
            header.ToString().Split(';')
            is not [{ Length: > 0 and <= MaxEscapedNameLength } name, var roleNames, var queues, var payloads]
        )
            return Malformed;
        Roles roles = Roles.None;
        foreach (string role in roleNames.Split(','))
        {
            if (!RoleNames.Of(UserRoles).Contains(role, StringComparer.Ordinal))
                return Malformed;
            roles |= Enum.Parse<Roles>(role, ignoreCase: true);
        }

        (string user, byte[] patterns) = (Uri.UnescapeDataString(name), Encoding.UTF8.GetBytes(queues));
        if (user.Any(char.IsControl) || !QueuePatterns.IsValid(patterns) || !bool.TryParse(payloads, out bool readsPayloads))
            return Malformed;
        context.Caller = context.Caller.ActAs(user, roles, patterns, readsPayloads);
        return null;
    }
}

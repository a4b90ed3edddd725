namespace RaftQueue.Client;

/// <summary>The permissions of the client's own token.</summary>
internal sealed record SessionInfo(IReadOnlyList<TokenRole> Roles, IReadOnlyList<string> Queues, bool Payloads)
{
    public bool Allows(TokenRole role, string queue) =>
        Roles.Contains(TokenRole.Admin) || (Roles.Contains(role) && Queues.Any(pattern => Matches(pattern, queue)));

    private static bool Matches(string pattern, string queue) =>
        pattern.EndsWith('*') ? queue.StartsWith(pattern[..^1], StringComparison.Ordinal) : queue == pattern;
}

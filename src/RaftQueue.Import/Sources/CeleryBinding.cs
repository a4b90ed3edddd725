using System.Text.RegularExpressions;

namespace RaftQueue.Import.Sources;

/// <summary>A rule that routes the messages of a Celery exchange to a queue.</summary>
/// <param name="Pattern">For a topic exchange, a regular expression for routing keys. Otherwise it is empty.</param>
/// <param name="Separator">The transport option <c>sep</c>, which also separates a queue's name from a priority.</param>
internal sealed partial record CeleryBinding(string Exchange, string RoutingKey, string Pattern, string Queue, string Separator)
{
    private const int MatchTimeoutMs = 60_000;

    /// <summary>
    /// Parses a routing key, a pattern and a queue that are joined by an unknown separator, or returns null. The forms are tried
    /// from the least to the most ambiguous.
    /// </summary>
    public static CeleryBinding? Parse(string exchange, string member) =>
        new[] { DefaultSeparator(), QueueAsRoutingKey(), Topic(), Direct() }
            .Select(form => form.Match(member))
            .Where(static match => match.Success)
            .Select(match => new CeleryBinding(
                exchange,
                match.Groups["key"].Value,
                match.Groups["pattern"].Value,
                match.Groups["queue"].Value,
                match.Groups["sep"].Value
            ))
            .FirstOrDefault();

    public bool Routes(string exchange, string routingKey) =>
        exchange == Exchange
        && (Pattern.Length == 0 ? routingKey == RoutingKey : Regex.IsMatch(routingKey, Pattern, RegexOptions.NonBacktracking));

    [GeneratedRegex(@"^(?<key>.*?)(?<sep>\x06\x16)(?<pattern>.*?)\k<sep>(?<queue>.+)$", RegexOptions.None, MatchTimeoutMs)]
    private static partial Regex DefaultSeparator();

    [GeneratedRegex(@"^(?<key>.+)(?<sep>.+)\k<sep>(?<queue>\k<key>)$", RegexOptions.None, MatchTimeoutMs)]
    private static partial Regex QueueAsRoutingKey();

    [GeneratedRegex(@"^(?<key>.*?)(?<sep>.+)(?<pattern>\^.*\$)\k<sep>(?<queue>.+)$", RegexOptions.None, MatchTimeoutMs)]
    private static partial Regex Topic();

    [GeneratedRegex(@"^(?<key>.*?)(?<sep>[\W_]+)\k<sep>(?<queue>.+)$", RegexOptions.None, MatchTimeoutMs)]
    private static partial Regex Direct();
}

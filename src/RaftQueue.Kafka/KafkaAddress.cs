using System.Text.RegularExpressions;
using RaftQueue.Commands;

namespace RaftQueue.Kafka;

/// <summary>A list of brokers and a topic, written as <c>kafka://HOST[:PORT][,HOST…][/TOPIC]</c>.</summary>
/// <param name="Brokers">The bootstrap servers in the format of Kafka's own tools. The default port is 9092.</param>
/// <param name="Topic">The topic's name, or null.</param>
internal sealed partial record KafkaAddress(string Brokers, string? Topic)
{
    private const string TopicPattern = "[A-Za-z0-9._-]{1,249}";

    public static KafkaAddress Parse(string text) =>
        AddressPattern().Match(text) is { Success: true } parts
            ? new KafkaAddress(
                parts.Groups["brokers"].Value,
                parts.Groups["topic"] is { Success: true } topic ? topic.Value : null
            )
            : throw new UsageException(
                "the address must be kafka://HOST[:PORT][,HOST…][/TOPIC]. "
                    + "Put other connection settings in the --kafka-settings file."
            );

    /// <summary>Returns the topic for each queue. A route is <c>QUEUE</c> or <c>QUEUE=TOPIC</c>.</summary>
    /// <exception cref="UsageException">A topic name is invalid, a queue is repeated, or no queue uses this topic.</exception>
    public Dictionary<string, string> TopicsOf(IEnumerable<string> routes)
    {
        var topics = new Dictionary<string, string>(StringComparer.Ordinal);
        foreach (string[] route in routes.Select(route => route.Split('=', 2)))
        {
            string topic = route.ElementAtOrDefault(1) ?? Topic ?? route[0];
            if (!TopicName().IsMatch(topic))
                throw new UsageException($"\"{topic}\" is not a valid topic name. Use --forward QUEUE=TOPIC.");
            if (!topics.TryAdd(route[0], topic))
                throw new UsageException($"the queue {route[0]} can be forwarded to only one topic.");
        }

        return Topic is null || topics.ContainsValue(Topic)
            ? topics
            : throw new UsageException($"no queue is forwarded to the topic {Topic}, so remove it from the address.");
    }

    [GeneratedRegex(@"\A" + TopicPattern + @"\z", RegexOptions.None, matchTimeoutMilliseconds: 1000)]
    private static partial Regex TopicName();

    [GeneratedRegex(
        @"\Akafka://(?<brokers>[A-Za-z0-9.:,\[\]_-]+)(/(?<topic>" + TopicPattern + @"))?\z",
        RegexOptions.ExplicitCapture,
        matchTimeoutMilliseconds: 1000
    )]
    private static partial Regex AddressPattern();
}

using System.Text.RegularExpressions;
using RaftQueue.Commands;

namespace RaftQueue.Kafka;

/// <summary>A list of brokers and a topic, written as <c>kafka://HOST[:PORT][,HOST…]/TOPIC</c>.</summary>
/// <param name="Brokers">The bootstrap servers in the format of Kafka's own tools. The default port is 9092.</param>
/// <param name="Topic">The topic's name.</param>
internal sealed partial record KafkaAddress(string Brokers, string Topic)
{
    public static KafkaAddress Parse(string text) =>
        AddressPattern().Match(text) is { Success: true } parts
            ? new KafkaAddress(parts.Groups["brokers"].Value, parts.Groups["topic"].Value)
            : throw new UsageException(
                "the address must be kafka://HOST[:PORT][,HOST…]/TOPIC. "
                    + "Put other connection settings in the --kafka-settings file."
            );

    [GeneratedRegex(
        @"\Akafka://(?<brokers>[A-Za-z0-9.:,\[\]_-]+)/(?<topic>[A-Za-z0-9._-]{1,249})\z",
        RegexOptions.ExplicitCapture,
        matchTimeoutMilliseconds: 1000
    )]
    private static partial Regex AddressPattern();
}

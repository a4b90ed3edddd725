using System.Text.RegularExpressions;

namespace RaftQueue.Extensions.Hosting;

/// <summary>Validates names at registration, where a mistake is easier to find than in a worker's log.</summary>
internal static partial class QueueNames
{
    /// <exception cref="ArgumentException">The name is invalid.</exception>
    public static string Check(string queue) =>
        Pattern().IsMatch(queue)
            ? queue
            : throw new ArgumentException(
                $"\"{queue}\" is not a valid queue name. Use 1 to 128 letters, digits and . _ : -",
                nameof(queue)
            );

    /// <exception cref="ArgumentException">The name is invalid.</exception>
    public static string CheckLimit(string name) =>
        Pattern().IsMatch(name is [.. var prefix, '*'] ? prefix + "_" : name)
            ? name
            : throw new ArgumentException(
                $"\"{name}\" is not a valid limit name. Use 1 to 128 letters, digits and . _ : - and optionally end with *",
                nameof(name)
            );

    [GeneratedRegex(@"^[A-Za-z0-9._:-]{1,128}\z", RegexOptions.ExplicitCapture, matchTimeoutMilliseconds: 1000)]
    private static partial Regex Pattern();
}

using System.Globalization;
using System.Text;
using RaftQueue.Primitives;

namespace RaftQueue.Jobs.Tests.Golden;

/// <summary>The hashes of an interval of a log, which are one line of hashes.txt.</summary>
/// <param name="Index">The index of the interval's last entry.</param>
/// <param name="Hashes">One hash for each of the <see cref="Subjects"/>.</param>
/// <param name="Trace">One character per entry, derived from all of its hashes, which locates the first difference.</param>
internal sealed record IntervalHashes(int Log, long Index, ulong[] Hashes, string Trace)
{
    public const int EntriesPerInterval = 50;

    public const string Heading = "log index state-hash page-root pages results messages trace";

    private const string TraceDigits = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";

    public static IReadOnlyList<string> Subjects { get; } =
    ["the state hash", "the page root", "the page bytes", "the results", "the messages to other shards"];

    /// <summary>Applies the entries of an interval and returns their hashes.</summary>
    public static IntervalHashes Of(int log, LogReplay replay, byte[][] entries)
    {
        var trace = new StringBuilder();
        (ulong pages, ulong results, ulong messages) = (0, 0, 0);
        foreach (byte[] entry in entries)
        {
            (uint Pages, uint Results, uint Messages) checksums = replay.Apply(entry);
            pages = SplitMix64.Mix(pages + checksums.Pages + 1);
            results = SplitMix64.Mix(results + checksums.Results + 2);
            messages = SplitMix64.Mix(messages + checksums.Messages + 3);
            trace.Append(TraceDigits[(int)((pages ^ results ^ messages) % (ulong)TraceDigits.Length)]);
        }

        ulong[] hashes = [replay.Store.StateHash, replay.WriteCheckpoint(), pages, results, messages];
        return new IntervalHashes(log, replay.Store.AppliedIndex.Value, hashes, trace.ToString());
    }

    public static IntervalHashes Parse(string line)
    {
        string[] fields = line.Split(' ');
        return new IntervalHashes(
            int.Parse(fields[0], CultureInfo.InvariantCulture),
            long.Parse(fields[1], CultureInfo.InvariantCulture),
            Array.ConvertAll(fields[2..^1], field => Convert.ToUInt64(field, 16)),
            fields[^1]
        );
    }

    public override string ToString() => $"{Log} {Index} {string.Join(' ', Hashes.Select(hash => $"{hash:x16}"))} {Trace}";
}

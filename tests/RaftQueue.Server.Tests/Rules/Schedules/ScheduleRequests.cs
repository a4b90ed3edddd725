using System.Globalization;
using System.Text.Json.Nodes;
using RaftQueue.Server.Tests.LongJobs;
using RaftQueue.Server.Tests.Shards;

namespace RaftQueue.Server.Tests.Rules;

/// <summary>Shorthands for the schedule <c>s</c>. The clock starts at 2027-01-15T08:00:00Z.</summary>
internal static class ScheduleRequests
{
    public const string Path = "/v1/schedules/s";

    /// <summary>Formats the time that is this many seconds after the start of the test.</summary>
    public static string At(long seconds) =>
        DateTimeOffset
            .FromUnixTimeMilliseconds(VirtualNode.StartMs + (seconds * 1000))
            .ToString("O", CultureInfo.InvariantCulture);

    public static long MsOf(string time) => DateTimeOffset.Parse(time, CultureInfo.InvariantCulture).ToUnixTimeMilliseconds();

    extension(LongJobNode node)
    {
        public JsonNode Put(string members, string queue = "$a") => node.Ok($"PUT {Path}", $"{{'queue':'{queue}',{members}}}");

        public JsonNode Schedule() => node.Ok($"GET {Path}");

        public Reply SendWith(string request, string? json, params (string Name, string Value)[] headers)
        {
            Reply reply = node.Node.Complete(node.Begin(request, json, headers));
            node.Node.Settle();
            return reply;
        }

        public Task<Reply> Begin(string request, string? json, params (string Name, string Value)[] headers) =>
            node.Node.BeginAsync(LongJobNode.Expand(request), json is null ? null : LongJobNode.Expand(json), headers: headers);

        public void AdvanceTo(string time) => node.Node.AdvanceTo(MsOf(time));

        /// <summary>Stops the node, and starts it again at a later time.</summary>
        public void StayDownUntil(string time)
        {
            node.Node.Time.WallUnixMs = MsOf(time);
            node.Node.Restart();
        }

        /// <summary>Returns the occurrences of the schedule's jobs, earliest first.</summary>
        public string[] Fired() =>
            [
                .. node.Ok("GET /v1/jobs?schedule=s&limit=1000")["jobs"]!
                    .AsArray()
                    .Select(job => (string)job!["scheduledFor"]!)
                    .Order(StringComparer.Ordinal),
            ];

        /// <summary>Returns them in seconds after the start of the test.</summary>
        public long[] FiredSeconds() => [.. node.Fired().Select(time => (MsOf(time) - VirtualNode.StartMs) / 1000)];
    }
}

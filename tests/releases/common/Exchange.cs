using System.Text.Json.Nodes;

namespace RaftQueue.Releases;

/// <summary>A request, its response, and the cluster's wall times between which it was served.</summary>
internal sealed record Exchange(Request Request, int Status, JsonNode? Response, long SentAtMs, long ReceivedAtMs);

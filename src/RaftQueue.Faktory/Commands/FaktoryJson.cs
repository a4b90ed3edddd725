using System.Text.Json.Nodes;
using System.Text.Json.Serialization;

namespace RaftQueue.Faktory.Commands;

/// <summary>The types of the responses to INFO, PUSHB and QUEUE LATENCY.</summary>
[JsonSerializable(typeof(JsonObject))]
[JsonSerializable(typeof(SortedDictionary<string, string>))]
[JsonSerializable(typeof(SortedDictionary<string, double>))]
internal sealed partial class FaktoryJson : JsonSerializerContext;

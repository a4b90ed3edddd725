using System.Text.Json;

namespace RaftQueue.Conformance;

internal static class Events
{
    public static void Print<T>(T fields) => Console.WriteLine(JsonSerializer.Serialize(fields, JsonSerializerOptions.Web));
}

using System.Text.Json;
using System.Text.Json.Serialization;

namespace RaftQueue.Client;

/// <summary>
/// Serializes durations as 64-bit integer milliseconds. Fractions are rounded up, so that nothing happens earlier than requested.
/// </summary>
internal sealed class MillisecondsConverter : JsonConverter<TimeSpan>
{
    public override TimeSpan Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
        FromMilliseconds(reader.GetInt64());

    public override void Write(Utf8JsonWriter writer, TimeSpan value, JsonSerializerOptions options) =>
        writer.WriteNumberValue(ToMilliseconds(value));

    public static long ToMilliseconds(TimeSpan value) => (long)Math.Ceiling(value.TotalMilliseconds);

    /// <summary>Turns a delay that has already elapsed into zero. An infinite one is left for the server to reject.</summary>
    public static TimeSpan? ClampDelay(TimeSpan? delay) =>
        delay < TimeSpan.Zero && delay != Timeout.InfiniteTimeSpan ? TimeSpan.Zero : delay;

    public static TimeSpan FromMilliseconds(long milliseconds)
    {
        long limit = TimeSpan.MaxValue.Ticks / TimeSpan.TicksPerMillisecond;
        return TimeSpan.FromTicks(Math.Clamp(milliseconds, -limit, limit) * TimeSpan.TicksPerMillisecond);
    }
}

using RaftQueue.Jobs;
using RaftQueue.JobService;
using RaftQueue.MessagePack;

namespace RaftQueue.Sqs.Queues;

/// <summary>A set of changes to a queue's settings. A null value removes a setting.</summary>
internal sealed class SettingsPatch
{
    private readonly Dictionary<string, object?> _queue = new(StringComparer.Ordinal);
    private readonly Dictionary<string, object?> _defaults = new(StringComparer.Ordinal);
    private readonly Dictionary<string, object?> _headers = new(StringComparer.Ordinal);

    public bool IsEmpty => _queue.Count + _defaults.Count + _headers.Count == 0;

    /// <summary>
    /// Returns a patch that adds an empty map of defaults. The queue then has settings, but its jobs are not affected and no
    /// concurrent change is overwritten.
    /// </summary>
    public static SettingsPatch EmptyDefaults()
    {
        var patch = new SettingsPatch();
        patch._queue["defaults"] = new Dictionary<string, object?>(StringComparer.Ordinal);
        return patch;
    }

    /// <summary>Sets a queue setting to a number or a string.</summary>
    public void Set(string name, object? value) => _queue[name] = value;

    /// <summary>Sets a default for the queue's jobs.</summary>
    public void SetDefault(string name, object? value) => _defaults[name] = value;

    /// <summary>
    /// Stores an SQS attribute or tag in the queue's default job headers, because it has no equivalent RaftQueue setting. See
    /// <see cref="QueueState.AttributePrefix"/>.
    /// </summary>
    public void SetHeader(string name, string? value) => _headers[name] = value;

    /// <summary>Returns the request that merges these changes into the settings of a queue.</summary>
    public QueueSettingsChange ToChange(byte[] queue)
    {
        var defaults = new Dictionary<string, object?>(_defaults, StringComparer.Ordinal);
        if (_headers.Count > 0)
            defaults["headers"] = _headers;
        var settings = new Dictionary<string, object?>(_queue, StringComparer.Ordinal);
        if (defaults.Count > 0)
            settings["defaults"] = defaults;
        using var map = new PooledBuffer();
        Write(new MessagePackWriter(map), settings);
        if (map.Length > JobLimits.MaxSettingsBytes)
            throw new SqsException(SqsError.Invalid("The attributes and tags are too long."));
        using var buffer = new PooledBuffer();
        var change = new QueueSettingsChange(buffer, queue, replaceAll: false, map.WrittenSpan);
        change.Detach();
        return change;
    }

    private static void Write(in MessagePackWriter writer, Dictionary<string, object?> map)
    {
        writer.WriteMapHeader(map.Count);
        foreach ((string name, object? value) in map)
        {
            writer.WriteString(name);
            switch (value)
            {
                case null:
                    writer.WriteNil();
                    break;
                case string text:
                    writer.WriteString(text);
                    break;
                case long number:
                    writer.WriteInt64(number);
                    break;
                default:
                    Write(writer, (Dictionary<string, object?>)value);
                    break;
            }
        }
    }
}

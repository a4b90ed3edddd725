using RaftQueue.Jobs;
using RaftQueue.MessagePack;

namespace RaftQueue.Checkers.Model;

/// <summary>
/// Converts the job fields that the state machine never interprets to and from a map keyed by their API names. The values are
/// strings, lists of strings, or objects of strings.
/// </summary>
public static class PlainContent
{
    public static ModelMap Read(ReadOnlySpan<byte> encoded)
    {
        var map = new ModelMap();
        for (var reader = new JobContent.Reader(encoded); reader.MoveNext(); )
            map.Set(reader.Field.Name, ModelMap.ReadValue(reader.Value));
        return map;
    }

    public static byte[] Write(ModelMap content)
    {
        ArgumentNullException.ThrowIfNull(content);
        using var buffer = new PooledBuffer();
        int start = JobContent.Begin(buffer);
        foreach (ContentField field in ContentField.All)
        {
            if (content[field.Name] is { } value)
                ModelMap.WriteValue(JobContent.Add(buffer, start, field), value);
        }

        return JobContent.End(buffer, start).ToArray();
    }

    /// <summary>Fills the fields that a job omits with its queue's defaults.</summary>
    internal static ModelMap Complete(ModelMap content, ModelMap? defaults)
    {
        var complete = new ModelMap();
        foreach (ContentField field in ContentField.All)
        {
            if ((content[field.Name] ?? defaults?[field.Name]) is { } value)
                complete.Set(field.Name, value);
        }

        return complete;
    }

    /// <summary>
    /// Formats the content as text, treating an empty list as absent. If <paramref name="withLists"/> is false, only the string
    /// fields are included.
    /// </summary>
    public static string Text(ModelMap content, bool withLists = true)
    {
        ArgumentNullException.ThrowIfNull(content);
        var shown = new ModelMap();
        foreach (ContentField field in ContentField.All)
        {
            object? value = content[field.Name];
            bool isShown = value is string || (withLists && value is string[] { Length: > 0 } or ModelMap { IsEmpty: false });
            if (isShown)
                shown.Set(field.Name, value);
        }

        return shown.ToString();
    }
}

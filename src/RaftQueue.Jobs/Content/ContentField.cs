namespace RaftQueue.Jobs;

/// <summary>
/// A job field that the state machine stores and returns but never acts on. Parsers, limits, pages and responses are all driven
/// by this table.
/// </summary>
/// <param name="Number">The field's id in commands and pages, from 0 to 14. Ids are never reused.</param>
/// <param name="Name">The field's name in requests and responses.</param>
/// <param name="Kind">The type of its value.</param>
/// <param name="MaxBytes">The maximum size of the encoded value.</param>
public sealed record ContentField(byte Number, string Name, ContentKind Kind, int MaxBytes)
{
    public static readonly ContentField Type = new(0, "type", ContentKind.Text, 512);
    public static readonly ContentField Tags = new(1, "tags", ContentKind.List, 65_536);
    public static readonly ContentField Headers = new(2, "headers", ContentKind.Map, 65_536);

    /// <summary>Identifies the producer of the job.</summary>
    public static readonly ContentField Source = new(3, "source", ContentKind.Text, 512);

    public static IReadOnlyList<ContentField> All { get; } = [Type, Tags, Headers, Source];

    /// <summary>
    /// Returns the content field with this name. Returns null for any other name, including job options such as <c>priority</c>,
    /// which affect how the job runs and are not content.
    /// </summary>
    public static ContentField? Named(string name)
    {
        foreach (ContentField field in All)
        {
            if (field.Name == name)
                return field;
        }

        return null;
    }
}

namespace RaftQueue.Jobs;

/// <summary>The type of a <see cref="ContentField"/>'s value.</summary>
public enum ContentKind
{
    Text,

    /// <summary>An array of strings.</summary>
    List,

    /// <summary>An object with string values.</summary>
    Map,
}

namespace RaftQueue.Client;

/// <summary>The fields of an extend, nack or release that store a resume state, either whole or as a patch.</summary>
/// <param name="Document">The state that results, if it is a document.</param>
internal sealed record StateWrite(long Sequence, bool? Progressed, ResumeDocument? Document)
{
    public JsonText? State { get; init; }

    public JsonText? Patch { get; init; }

    /// <summary>The sequence of the write that <see cref="Patch"/> extends, or null for the leased state.</summary>
    public long? Base { get; init; }
}

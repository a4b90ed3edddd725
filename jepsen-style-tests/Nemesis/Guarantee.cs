namespace RaftQueue.Nemesis;

/// <summary>A guarantee in user terms, with the result of checking it.</summary>
/// <param name="Text">The guarantee.</param>
/// <param name="Finding">The violation that was found, or null if the guarantee held.</param>
internal sealed record Guarantee(string Text, string? Finding);

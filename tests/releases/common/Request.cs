namespace RaftQueue.Releases;

/// <summary>An HTTP request that can be saved and repeated.</summary>
internal sealed record Request(string Method, string Path, string? Body = null)
{
    public string? IdempotencyKey { get; init; }

    public string? IfMatch { get; init; }

    public string? IfNoneMatch { get; init; }

    /// <summary>An access token to use instead of the AdminToken.</summary>
    public string? Token { get; init; }

    public string? SqsAction { get; init; }

    public override string ToString() => $"{Method} {Path} {SqsAction}{Body?[..Math.Min(Body.Length, 200)]}".TrimEnd();
}

using Microsoft.Extensions.ObjectPool;
using RaftQueue.MessagePack;

namespace RaftQueue.Server.Contracts;

/// <summary>
/// The pooled buffers that a request needs from reading its body to building its command. They belong to one request at a time,
/// and parser results point into them.
/// </summary>
public sealed class RequestScratch : IResettable, IDisposable
{
    /// <summary>Buffers that grew beyond this size are released when the request ends.</summary>
    private const int KeptBytes = 64 * 1024;

    public PooledBuffer Body { get; } = new(256);

    /// <summary>The encoded command that the parser builds from the request, to be submitted to a shard.</summary>
    public PooledBuffer Command { get; } = new(256);

    /// <summary>A payload decoded from base64, or the encoded settings of a queue.</summary>
    public PooledBuffer Payload { get; } = new(256);

    /// <summary>
    /// The encoded content fields (such as type, tags and headers) of the job being parsed, or the tags of a filter.
    /// </summary>
    public PooledBuffer Content { get; } = new(256);

    /// <summary>The encoded dependency list of the job being parsed.</summary>
    public PooledBuffer Dependencies { get; } = new(256);

    /// <summary>The encoded names of the limits that apply to the job being parsed.</summary>
    public PooledBuffer Limits { get; } = new(256);

    public RequestErrors Errors { get; } = new();

    /// <summary>Whether the JSON body has invalid text, which can only be in its <see cref="TextExemptions"/>.</summary>
    public bool HasInvalidText { get; set; }

    public bool TryReset()
    {
        Body.Clear(KeptBytes);
        Command.Clear(KeptBytes);
        Payload.Clear(KeptBytes);
        Content.Clear(KeptBytes);
        Dependencies.Clear(KeptBytes);
        Limits.Clear(KeptBytes);
        Errors.Clear();
        return true;
    }

    public void Dispose()
    {
        Body.Dispose();
        Command.Dispose();
        Payload.Dispose();
        Content.Dispose();
        Dependencies.Dispose();
        Limits.Dispose();
    }
}

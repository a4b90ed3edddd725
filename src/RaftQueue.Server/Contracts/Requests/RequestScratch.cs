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

    /// <summary>The body as received.</summary>
    public PooledBuffer Body { get; } = new(256);

    /// <summary>The command body.</summary>
    public PooledBuffer Command { get; } = new(256);

    /// <summary>Bytes decoded from base64.</summary>
    public PooledBuffer Payload { get; } = new(256);

    /// <summary>A job's content, or the tags of a filter.</summary>
    public PooledBuffer Content { get; } = new(256);

    /// <summary>A job's dependencies.</summary>
    public PooledBuffer Dependencies { get; } = new(256);

    /// <summary>A job's named limits.</summary>
    public PooledBuffer Limits { get; } = new(256);

    public RequestErrors Errors { get; } = new();

    /// <summary>Clears all buffers for the next request.</summary>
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

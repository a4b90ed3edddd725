using System.ComponentModel.DataAnnotations;

namespace RaftQueue.Server.Hosting;

/// <summary>The limits that the HTTP listener enforces before a request is parsed.</summary>
public sealed record HttpLimits
{
    [Range(1, 1_000_000)]
    public int MaxConnections { get; init; } = 5_000;

    /// <summary>
    /// The maximum total size of the request bodies in flight, in MiB. Above it, bodies larger than 16 KiB wait for up to 2 s and
    /// are then rejected.
    /// </summary>
    [Range(1, 65_536)]
    public int MaxBodiesMiB { get; init; } = 32;

    /// <summary>The maximum total size of the unsent responses that are larger than 16 KiB, in MiB.</summary>
    [Range(1, 65_536)]
    public int MaxResponsesMiB { get; init; } = 128;

    /// <summary>How long a client may take to accept the next 64 KiB of a response before it is disconnected.</summary>
    [Range(1000, 600_000)]
    public int SendTimeoutMs { get; init; } = 30_000;

    /// <summary>
    /// The minimum rate at which a body must arrive after <see cref="BodyGraceMs"/>. A slower request is aborted.
    /// </summary>
    [Range(1, 1 << 30)]
    public int MinBodyBytesPerSecond { get; init; } = 240;

    [Range(1001, 600_000)]
    public int BodyGraceMs { get; init; } = 5000;

    /// <summary>How long a connection may stay idle.</summary>
    [Range(1000, 3_600_000)]
    public int KeepAliveMs { get; init; } = 130_000;

    /// <summary>How long a client may take to send the request headers.</summary>
    [Range(1000, 600_000)]
    public int HeadersTimeoutMs { get; init; } = 10_000;
}

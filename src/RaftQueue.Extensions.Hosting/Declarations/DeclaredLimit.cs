using Microsoft.Extensions.Logging;
using RaftQueue.Client;

namespace RaftQueue.Extensions.Hosting;

/// <summary>
/// A limit from <c>AddJobLimit</c>. The cluster can only replace a whole limit, so the declared fields are merged into a read.
/// An unchanged limit is not written, so that an ordinary restart cannot overwrite an operator's concurrent change.
/// </summary>
internal sealed record DeclaredLimit(string Name, string? ClientName, JobLimitSettings Settings)
    : Declaration("limit", Name, ClientName)
{
    public override string Roles => "the read and operate roles";

    /// <summary>Returns whether a job that names <paramref name="name"/> can be subject to this limit.</summary>
    public bool Covers(string name) => Matches(Name, name);

    public override Func<CancellationToken, Task> Prepare(RaftQueueClient client, ILogger logger) =>
        cancellationToken => StoreAsync(client.Administration, logger, cancellationToken);

    /// <summary>A new limit starts from the fields of the pattern that matches its name.</summary>
    public override bool Follows(Declaration other) =>
        other is DeclaredLimit pattern && pattern.Name != Name && pattern.Covers(Name);

    private static bool Matches(string limit, string name) =>
        limit == name || (limit is [.., '*'] && name.AsSpan().StartsWith(limit.AsSpan()[..^1]));

    private async Task StoreAsync(RaftQueueAdministrationClient cluster, ILogger logger, CancellationToken cancellationToken)
    {
        LimitInfo? current = await cluster.GetLimitAsync(Name, cancellationToken).ConfigureAwait(false)
            ?? (await cluster.GetLimitsAsync(cancellationToken).ConfigureAwait(false))
                .Where(limit => Matches(limit.Name, Name))
                .MaxBy(limit => (limit.Name == Name, limit.Name.Length));
        var before = new LimitSettings
        {
            Concurrency = current?.Concurrency,
            Rate = current?.Rate,
            Scope = current?.Scope ?? LimitScope.Cluster,
        };
        LimitSettings after = MergeInto(before);
        if (current?.Name != Name || after != before)
            await cluster.PutLimitAsync(Name, after, cancellationToken).ConfigureAwait(false);
        if (after.Concurrency == 0)
            logger.LogWarning("The limit {Limit} keeps its concurrency of 0, so its jobs wait until an operator raises it", Name);
    }

    private LimitSettings MergeInto(LimitSettings current)
    {
        // The cluster reports a default burst like a chosen one, so an undeclared burst is only kept with its own rate.
        bool keepsRate = Settings.Rate is null || (current.Rate is { } rate && Settings.Rate == rate with { Burst = null });
        return new LimitSettings
        {
            Concurrency = current.Concurrency == 0 ? 0 : Settings.Concurrency ?? current.Concurrency,
            Rate = keepsRate ? current.Rate : Settings.Rate,
            Scope = Settings.Scope ?? current.Scope,
        };
    }
}

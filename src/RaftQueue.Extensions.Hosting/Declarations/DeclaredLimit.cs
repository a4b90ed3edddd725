using System.Text.Json;
using Microsoft.Extensions.Logging;
using RaftQueue.Client;

namespace RaftQueue.Extensions.Hosting;

/// <summary>
/// A limit from <c>AddJobLimit</c>. The cluster can only replace a whole limit, so the declared fields are merged into a read.
/// The write is conditional on that read, so that it cannot overwrite an operator's concurrent change.
/// </summary>
internal sealed record DeclaredLimit(string Name, string? ClientName, JobLimitSettings Settings)
    : Declaration("limit", Name, ClientName)
{
    public override string Roles => "the read and operate roles";

    /// <summary>Returns whether a job that names <paramref name="name"/> can be subject to this limit.</summary>
    public bool Covers(string name) => Matches(Name, name);

    public override Func<CancellationToken, Task> Prepare(RaftQueueClient client, ILogger logger) =>
        cancellationToken => StoreAsync(client, logger, cancellationToken);

    /// <summary>A new limit starts from the fields of the pattern that matches its name.</summary>
    public override bool Follows(Declaration other) =>
        other is DeclaredLimit pattern && pattern.Name != Name && pattern.Covers(Name);

    private static bool Matches(string limit, string name) =>
        limit == name || (limit is [.., '*'] && name.AsSpan().StartsWith(limit.AsSpan()[..^1]));

    private async Task StoreAsync(RaftQueueClient client, ILogger logger, CancellationToken cancellationToken)
    {
        LimitSettings after;
        bool isStored;
        do
        {
            (LimitInfo? own, string? etag) = await ReadAsync(client.Api, cancellationToken).ConfigureAwait(false);
            LimitInfo? current = own
                ?? (await client.Administration.GetLimitsAsync(cancellationToken).ConfigureAwait(false))
                    .Where(limit => Matches(limit.Name, Name))
                    .MaxBy(limit => limit.Name.Length);
            var before = new LimitSettings
            {
                Concurrency = current?.Concurrency,
                Rate = current?.Rate,
                Scope = current?.Scope ?? LimitScope.Cluster,
            };
            after = MergeInto(before);
            isStored =
                (own is not null && after == before)
                || await TryWriteAsync(
                        client.Api,
                        after,
                        own is null ? ScheduleCondition.IfAbsent : ScheduleCondition.IfMatch(etag),
                        cancellationToken
                    )
                    .ConfigureAwait(false);
        } while (!isStored);

        if (after.Concurrency == 0)
            logger.LogWarning("The limit {Limit} keeps its concurrency of 0, so its jobs wait until an operator raises it", Name);
    }

    private async Task<(LimitInfo? Limit, string? ETag)> ReadAsync(ApiClient api, CancellationToken cancellationToken)
    {
        try
        {
            ApiResponse response = await api.SendAsync(
                    new ApiRequest(HttpMethod.Get, ApiRequest.LimitPath(Name)),
                    cancellationToken
                )
                .ConfigureAwait(false);
            return (response.Consume(ClientJson.Default.LimitInfo), response.ETag);
        }
        catch (RaftQueueException exception) when (exception.Code == "not_found")
        {
            return default;
        }
    }

    /// <summary>Returns false if the limit has changed since it was read.</summary>
    private async Task<bool> TryWriteAsync(
        ApiClient api,
        LimitSettings settings,
        ScheduleCondition condition,
        CancellationToken cancellationToken
    )
    {
        var request = new ApiRequest(HttpMethod.Put, ApiRequest.LimitPath(Name))
        {
            Body = new(JsonSerializer.SerializeToUtf8Bytes(settings, ClientJson.Default.LimitSettings)),
            Condition = condition,
        };
        return await api.FindAsync(request, "version_mismatch", ClientJson.Default.LimitInfo, cancellationToken)
            .ConfigureAwait(false)
            is not null;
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

using System.Text;

namespace RaftQueue.Client;

/// <summary>
/// Distinguishes an undeliverable request from an outage. See "Requests that keep failing" in docs/internals/architecture.md.
/// </summary>
/// <param name="probeBody">A body for the same endpoint that has no effect and none of the jobs' data.</param>
/// <param name="isCostly">Whether a wrong verdict would cost an attempt, so that more evidence is needed.</param>
internal sealed class Diagnosis(string probeBody, bool isCostly)
{
    /// <summary>The code of a request that keeps failing while its probe succeeds.</summary>
    public const string Undeliverable = "undeliverable";

    private const int ProbesPerFailure = 3;

    private HashSet<Uri>? _unavailable;
    private Uri? _witness;
    private int _failures;

    /// <summary>Records a failed attempt. Returns the pause before the next one, or null if the usual retries apply.</summary>
    /// <exception cref="RaftQueueException">The request is undeliverable.</exception>
    public async Task<TimeSpan?> RecordAsync(
        ApiResponse response,
        RaftQueueException error,
        Func<RequestBody, Task<ApiResponse>> probe
    )
    {
        bool isSuspicious = IsSuspicious(response);
        if (response.IsFinal && !isSuspicious)
            return null;
        if (isSuspicious && _unavailable?.Contains(response.Server) != true)
            _witness ??= response.Server;
        if (response.Server != _witness)
            return _witness is null ? null : TimeSpan.Zero;
        for (int i = 0; isSuspicious && _failures > 0 && i < ProbesPerFailure; i++)
        {
            ApiResponse probed = await probe(new RequestBody(Encoding.ASCII.GetBytes(probeBody))).ConfigureAwait(false);
            isSuspicious = probed.IsSuccess || probed.Problem?.Code == "invalid_request";
        }

        if (!isSuspicious)
        {
            (_unavailable ??= []).Add(response.Server);
            (_witness, _failures) = (null, 0);
            return null;
        }

        if (++_failures < (isCostly ? 6 : 2))
            return TimeSpan.FromMilliseconds(100 * (_failures - 1));
        throw new RaftQueueException(Undeliverable, $"The request keeps failing while others succeed: {error.Message}", error)
        {
            Status = error.Status,
            IsOutcomeUnknown = true,
        };
    }

    /// <summary>Returns whether the content may have caused the failure, through a bug, a proxy or a firewall.</summary>
    private static bool IsSuspicious(ApiResponse response) =>
        response.Status switch
        {
            0 => response is { WasConnected: true, Exception: not OperationCanceledException },
            401 or 408 or 413 or 429 or 501 or 503 or 504 => false,
            403 => response.Problem?.Code != "forbidden",
            _ => response.IsUnknown,
        };
}

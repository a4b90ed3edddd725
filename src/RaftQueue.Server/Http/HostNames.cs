using System.Net;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.HttpOverrides;
using Microsoft.Extensions.Primitives;
using RaftQueue.Runtime;
using RaftQueue.Server.Hosting;

namespace RaftQueue.Server.Http;

/// <summary>
/// The host names that this node accepts while it requires no token: any IP address, loopback names, member names, and the
/// <c>AllowedHosts</c> setting. This prevents DNS rebinding, in which a web page points its own name at this node and sends
/// requests under that name.
/// </summary>
internal sealed class HostNames(ServerOptions options, Func<NodeStatus> status)
{
    private readonly IList<StringSegment> _allowed =
    [
        "localhost",
        "*.localhost",
        .. options.AllowedHosts.Select(static name => new StringSegment(name)),
        .. options
            .Members.SelectMany(static member => new[] { new Uri(member.Http).Host, new Uri($"tcp://{member.Peer}").Host })
            .Select(static name => new StringSegment(name)),
    ];

    private string _lastAllowed = "";

    /// <summary>
    /// Returns whether the request's host is allowed. If a proxy forwarded the browser's host name, the name that the proxy
    /// itself used must be allowed too, because a web page can forge the forwarded one.
    /// </summary>
    public bool Allows(HttpRequest request) =>
        IsAllowed(request.Host)
        && (
            !request.Headers.TryGetValue(ForwardedHeadersDefaults.XOriginalHostHeaderName, out StringValues original)
            || IsAllowed(new HostString(original.ToString()))
        );

    private bool IsAllowed(HostString host)
    {
        // A request without a Host header is safe, because browsers always send one.
        if (!host.HasValue || string.Equals(host.Value, _lastAllowed, StringComparison.Ordinal))
            return true;
        string name = host.Host;
        bool isAllowed =
            IPAddress.TryParse(name.Trim('[', ']'), out _) || HostString.MatchesAny(name, _allowed) || IsMember(name);
        if (isAllowed)
            _lastAllowed = host.Value;
        return isAllowed;
    }

    /// <summary>
    /// Returns whether <c>name</c> is the HTTP host name of a current cluster member. This also covers members that joined after
    /// this node's settings were written.
    /// </summary>
    private bool IsMember(string name) =>
        status()
            .Shards[0]
            .Members.Any(member =>
                Uri.TryCreate(member.Http, UriKind.Absolute, out Uri? address)
                && string.Equals(address.Host, name, StringComparison.OrdinalIgnoreCase)
            );
}

using System.Globalization;
using System.Net;
using System.Net.Sockets;

namespace RaftQueue.Transport;

/// <summary>An address in the form "host:port". An IPv6 address is written in brackets.</summary>
public readonly record struct HostAndPort(string Host, int Port)
{
    /// <summary>Gets the listen address for the host <c>*</c>: IPv6 and IPv4, or only IPv4 if the system has no IPv6.</summary>
    public static IPAddress AnyAddress => Socket.OSSupportsIPv6 ? IPAddress.IPv6Any : IPAddress.Any;

    public static bool TryParse(string text, out HostAndPort parsed)
    {
        parsed = default;
        int colon = text.LastIndexOf(':');
        if (colon <= 0 || !int.TryParse(text.AsSpan(colon + 1), NumberStyles.None, CultureInfo.InvariantCulture, out int port))
            return false;
        string host = text[..colon];
        bool bracketed = host.Length > 1 && host[0] == '[' && host[^1] == ']';
        if (bracketed)
            host = host[1..^1];
        if (port > IPEndPoint.MaxPort || host.Length == 0 || (!bracketed && host.Contains(':', StringComparison.Ordinal)))
            return false;
        parsed = new HostAndPort(host, port);
        return true;
    }

    /// <summary>
    /// Resolves an address to the endpoint to listen on. Throws <see cref="ArgumentException"/> or <c>SocketException</c>.
    /// </summary>
    internal static IPEndPoint ToListen(string address)
    {
        if (!TryParse(address, out HostAndPort parsed))
            throw new ArgumentException($"'{address}' is not in the form host:port.", nameof(address));
        if (parsed.Host == "*")
            return new IPEndPoint(AnyAddress, parsed.Port);
        IPAddress ip = IPAddress.TryParse(parsed.Host, out IPAddress? literal) ? literal : Dns.GetHostAddresses(parsed.Host)[0];
        return new IPEndPoint(ip, parsed.Port);
    }
}

using System.Net;
using RaftQueue.Transport;

namespace RaftQueue.Server.Hosting;

/// <summary>A listen address for the HTTP API or another client protocol.</summary>
/// <param name="Text">The address as configured.</param>
/// <param name="Address">The IP address, or null for localhost on both IPv4 and IPv6.</param>
/// <param name="Port">The port, or 0 for any free port.</param>
/// <param name="IsHttps">Whether TLS is used; see <see cref="HttpsCertificate"/>.</param>
public sealed record HttpAddress(string Text, IPAddress? Address, int Port, bool IsHttps)
{
    public bool IsLoopback => Address is null || IPAddress.IsLoopback(Address);

    /// <summary>
    /// Parses <c>http://ADDRESS:PORT</c> or its https form, where the address is an IP address, <c>localhost</c> or <c>*</c>.
    /// </summary>
    public static HttpAddress? TryParse(string text)
    {
        string plain = text.TrimEnd('/').Replace("://*:", "://0.0.0.0:", StringComparison.Ordinal);
        if (!Uri.TryCreate(plain, UriKind.Absolute, out Uri? uri) || uri.Scheme is not ("http" or "https"))
            return null;
        if (uri.PathAndQuery != "/" || uri.UserInfo.Length > 0 || uri.Fragment.Length > 0)
            return null;
        if (uri.IdnHost == "localhost")
            return new HttpAddress(text, null, uri.Port, uri.Scheme == "https");
        if (!IPAddress.TryParse(uri.IdnHost.Trim('[', ']'), out IPAddress? address))
            return null;
        return new HttpAddress(text, text.Contains('*') ? HostAndPort.AnyAddress : address, uri.Port, uri.Scheme == "https");
    }
}

using System.Net;
using System.Net.Sockets;
using System.Text.RegularExpressions;
using RaftQueue.Commands;

namespace RaftQueue.Init;

/// <summary>A machine's DNS name or IP address, in the canonical form that its certificate and the settings both use.</summary>
internal sealed partial record HostName
{
    private const int MaxLength = 253;

    private HostName(string text) => Text = text;

    public string Text { get; }

    /// <summary>Gets the IP address, or null for a DNS name.</summary>
    public IPAddress? Address => IPAddress.TryParse(Text, out IPAddress? address) ? address : null;

    /// <summary>Gets the host as it is written before a port.</summary>
    public string InUrl => IsIPv6 ? $"[{Text}]" : Text;

    /// <summary>
    /// Gets the address on which the node listens. The host itself is unsuitable, because a machine may resolve its own name to a
    /// loopback address, and its public address may be translated.
    /// </summary>
    public string Wildcard => IsIPv6 ? "[::]" : "0.0.0.0";

    private bool IsIPv6 => Text.Contains(':');

    /// <exception cref="UsageException">The text is neither a DNS name nor the IP address of a machine.</exception>
    public static HostName Parse(string text)
    {
        if (IPAddress.TryParse(text, out IPAddress? address))
        {
            // The parser also accepts ports, zones, and IPv4 abbreviations such as 10.1, which tools interpret differently.
            bool isPlain =
                address.AddressFamily == AddressFamily.InterNetwork ? $"{address}" == text : text.IndexOfAny(['[', '%']) < 0;
            if (isPlain && !address.Equals(IPAddress.Any) && !address.Equals(IPAddress.IPv6Any))
                return new HostName($"{address}");
        }
        else if (text.Length <= MaxLength && DnsName().IsMatch(text))
        {
            return new HostName(text.ToLowerInvariant());
        }

        throw new UsageException(
            $"\"{text}\" is not a host; expected a DNS name or an IP address without a port, "
                + "such as queue1.example.org or 10.0.0.1."
        );
    }

    /// <summary>Matches labels of letters, digits and inner hyphens, of which the last is not a number.</summary>
    [GeneratedRegex(
        @"^((?!-)[A-Za-z0-9-]{1,63}(?<!-)\.)*(?![0-9]+\z)(?!-)[A-Za-z0-9-]{1,63}(?<!-)\z",
        RegexOptions.ExplicitCapture,
        matchTimeoutMilliseconds: 1000
    )]
    private static partial Regex DnsName();
}

using System.Net.Security;
using System.Security.Authentication;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace RaftQueue.Transport;

/// <summary>
/// Mutual TLS between nodes. Each node presents a certificate issued by the cluster's own certificate authority before any other
/// traffic. The dialer also verifies that the remote certificate is valid for the host that it dialed.
/// </summary>
/// <param name="certificate">This node's certificate, with its private key.</param>
/// <param name="intermediates">Any intermediate certificates between it and the cluster's authority.</param>
/// <param name="authorities">The trusted root certificates.</param>
public sealed class PeerTls(
    X509Certificate2 certificate,
    X509Certificate2Collection intermediates,
    X509Certificate2Collection authorities
)
{
    private readonly SslStreamCertificateContext _certificate = SslStreamCertificateContext.Create(
        certificate,
        intermediates,
        offline: true
    );

    public DateTimeOffset ExpiresAt { get; } = certificate.NotAfter;

    /// <summary>Returns the reason why other nodes would not trust this node's certificate, or null if they would.</summary>
    public string? FindValidationError()
    {
        using var chain = new X509Chain { ChainPolicy = Policy() };
        chain.ChainPolicy.ExtraStore.AddRange(intermediates);
        foreach (string purpose in new[] { "1.3.6.1.5.5.7.3.1", "1.3.6.1.5.5.7.3.2" })
            chain.ChainPolicy.ApplicationPolicy.Add(new Oid(purpose)); // serverAuth, clientAuth
        return chain.Build(certificate)
            ? null
            : string.Join(" ", chain.ChainStatus.Select(status => status.StatusInformation.Trim())).ReplaceLineEndings(" ");
    }

    /// <summary>Performs the TLS handshake.</summary>
    /// <param name="stream">A connection on which nothing has been sent yet.</param>
    /// <param name="host">The host that this side dialed, or null for an inbound connection.</param>
    /// <exception cref="AuthenticationException">The other side has no trusted certificate, or does not use TLS.</exception>
    internal async Task<SslStream> AuthenticateAsync(Stream stream, string? host, CancellationToken cancellationToken)
    {
        var secure = new SslStream(stream);
        try
        {
            if (host is null)
                await secure.AuthenticateAsServerAsync(
                    new SslServerAuthenticationOptions
                    {
                        ServerCertificateContext = _certificate,
                        ClientCertificateRequired = true,
                        AllowTlsResume = false, // a resumed session does not carry the intermediate certificates
                        CertificateChainPolicy = Policy(),
                    },
                    cancellationToken
                );
            else
                await secure.AuthenticateAsClientAsync(
                    new SslClientAuthenticationOptions
                    {
                        TargetHost = host,
                        AllowRenegotiation = false, // it would block senders; servers reject it by default
                        AllowTlsResume = false,
                        ClientCertificateContext = _certificate,
                        CertificateChainPolicy = Policy(),
                    },
                    cancellationToken
                );
            return secure;
        }
        catch (Exception exception)
        {
            await secure.DisposeAsync();
            if (exception is OperationCanceledException)
                throw;
            throw new AuthenticationException(
                $"TLS handshake failed; both nodes need a certificate from this cluster's authority (see PeerTls): "
                    + exception.GetBaseException().Message
                    + (
                        DialFailure.IsPacketLoss(exception) ? "; if they have one, check the MTU of the network between them" : ""
                    ),
                exception
            );
        }
    }

    private X509ChainPolicy Policy()
    {
        var policy = new X509ChainPolicy
        {
            TrustMode = X509ChainTrustMode.CustomRootTrust,
            RevocationMode = X509RevocationMode.NoCheck,
            DisableCertificateDownloads = true,
        };
        policy.CustomTrustStore.AddRange(authorities);
        return policy;
    }
}

using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace RaftQueue.Init;

/// <summary>
/// A cluster's private certificate authority. Its certificates have the key identifiers and key usages that strict verifiers,
/// such as Python's, require.
/// </summary>
/// <param name="CertificatePem">The authority's certificate.</param>
/// <param name="KeyPem">The authority's private key.</param>
internal sealed record CertificateAuthority(string CertificatePem, string KeyPem)
{
    private const int AuthorityYears = 20;

    /// <summary>The lifetime of a node's certificate. Apple's systems reject one that is valid for more than 825 days.</summary>
    private const int NodeDays = 730;

    /// <summary>How far certificates are backdated, so that a machine whose clock is behind accepts them.</summary>
    private static readonly TimeSpan ClockTolerance = TimeSpan.FromDays(1);

    public static CertificateAuthority Create(DateTimeOffset now)
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        // The random suffix keeps the authorities of several clusters distinct in one trust store.
        CertificateRequest request = Request($"RaftQueue CA {RandomNumberGenerator.GetHexString(8, lowercase: true)}", key);
        request.CertificateExtensions.Add(X509BasicConstraintsExtension.CreateForCertificateAuthority(pathLengthConstraint: 0));
        request.CertificateExtensions.Add(new X509KeyUsageExtension(X509KeyUsageFlags.KeyCertSign, critical: true));
        using X509Certificate2 certificate = request.CreateSelfSigned(now - ClockTolerance, now.AddYears(AuthorityYears));
        return new CertificateAuthority(certificate.ExportCertificatePem(), key.ExportPkcs8PrivateKeyPem());
    }

    /// <summary>Issues a certificate with a new key, for both HTTPS and mutual TLS between nodes.</summary>
    /// <param name="member">The node.</param>
    /// <param name="loadBalancers">Further names, which the certificates of all nodes share.</param>
    /// <param name="now">The current time.</param>
    /// <exception cref="CryptographicException">The authority is invalid, or it is not valid at this time.</exception>
    public NodeCertificate Issue(Member member, IEnumerable<HostName> loadBalancers, DateTimeOffset now)
    {
        using X509Certificate2 issuer = X509Certificate2.CreateFromPem(CertificatePem, KeyPem);
        (DateTimeOffset first, DateTimeOffset last) = (issuer.NotBefore, issuer.NotAfter);
        if (now < first || now >= last)
            throw new CryptographicException($"The certificate authority is valid only from {first:u} to {last:u}.");

        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        CertificateRequest request = Request($"RaftQueue node {member.Id}", key);
        var names = new SubjectAlternativeNameBuilder();
        foreach (HostName host in loadBalancers.Prepend(member.Host))
        {
            if (host.Address is { } address)
                names.AddIpAddress(address);
            else
                names.AddDnsName(host.Text);
        }

        OidCollection serverAndClient = [new Oid("1.3.6.1.5.5.7.3.1"), new Oid("1.3.6.1.5.5.7.3.2")];
        request.CertificateExtensions.Add(names.Build());
        request.CertificateExtensions.Add(X509BasicConstraintsExtension.CreateForEndEntity(critical: true));
        request.CertificateExtensions.Add(new X509KeyUsageExtension(X509KeyUsageFlags.DigitalSignature, critical: true));
        request.CertificateExtensions.Add(new X509EnhancedKeyUsageExtension(serverAndClient, critical: false));
        request.CertificateExtensions.Add(
            X509AuthorityKeyIdentifierExtension.CreateFromCertificate(
                issuer,
                includeKeyIdentifier: true,
                includeIssuerAndSerial: false
            )
        );

        // A certificate cannot be valid for longer than its issuer.
        (DateTimeOffset from, DateTimeOffset until) = (now - ClockTolerance, now.AddDays(NodeDays));
        using X509Certificate2 certificate = request.Create(
            issuer,
            from > first ? from : first,
            until < last ? until : last,
            RandomNumberGenerator.GetBytes(16)
        );
        return new NodeCertificate(certificate.ExportCertificatePem(), key.ExportPkcs8PrivateKeyPem(), certificate.NotAfter);
    }

    private static CertificateRequest Request(string commonName, ECDsa key)
    {
        var request = new CertificateRequest($"CN={commonName}", key, HashAlgorithmName.SHA256);
        request.CertificateExtensions.Add(new X509SubjectKeyIdentifierExtension(request.PublicKey, critical: false));
        return request;
    }
}

namespace RaftQueue.Init;

/// <summary>A node's certificate and its private key.</summary>
internal sealed record NodeCertificate(string CertificatePem, string KeyPem, DateTimeOffset ExpiresAt);

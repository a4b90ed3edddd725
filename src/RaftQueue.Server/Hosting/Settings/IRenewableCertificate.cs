namespace RaftQueue.Server.Hosting;

/// <summary>A certificate whose files may be replaced while the node is running.</summary>
internal interface IRenewableCertificate
{
    /// <summary>The expiry time of the certificate that is in use.</summary>
    DateTimeOffset ExpiresAt { get; }

    /// <summary>Reloads the files if any of them has changed. Returns false if none has.</summary>
    /// <exception cref="SettingsException">The new files cannot be used. The previous ones stay in effect.</exception>
    bool TryRenew();
}

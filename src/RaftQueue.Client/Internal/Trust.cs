using System.Security.Cryptography.X509Certificates;

namespace RaftQueue.Client;

internal static class Trust
{
    /// <summary>Returns a policy that trusts only the given authorities, or null to use the system's trust store.</summary>
    public static X509ChainPolicy? Only(X509Certificate2Collection? authorities)
    {
        if (authorities is null)
            return null;
        var policy = new X509ChainPolicy
        {
            TrustMode = X509ChainTrustMode.CustomRootTrust,
            RevocationMode = X509RevocationMode.NoCheck,
        };
        policy.CustomTrustStore.AddRange(authorities);
        return policy;
    }
}

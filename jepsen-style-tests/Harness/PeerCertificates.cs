namespace RaftQueue.Harness;

/// <summary>The certificates that <c>raftqueue init</c> issues for TLS between the nodes.</summary>
internal static class PeerCertificates
{
    /// <summary>Issues a certificate for each host, in the order of the node ids.</summary>
    public static void Issue(string program, string directory, IEnumerable<string> hosts) =>
        Tool.Run(program, ["init", "--dir", $"{directory}/tls", .. hosts]);

    /// <summary>Returns a node's <c>PeerTls</c> setting, as a JSON property that ends with a comma.</summary>
    public static string Setting(string directory, int node)
    {
        string files = $"{directory}/tls/node{node}";
        return $$"""
            "PeerTls": { "Certificate": "{{files}}/node.crt", "Key": "{{files}}/node.key",
              "CertificateAuthority": "{{files}}/ca.crt" },
            """;
    }
}

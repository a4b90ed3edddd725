namespace RaftQueue.Init;

/// <summary>The texts that <c>init</c> prints. They contain no secrets.</summary>
internal static class NextSteps
{
    private const string Guide = "The commands for each step are in docs/operations/three-machines.md.";

    public static string AfterCreate(ClusterDirectory directory, IReadOnlyList<Member> members, DateTimeOffset expiresAt)
    {
        string client = Path.GetFullPath(directory.Client);
        string evenNote =
            members.Count % 2 == 0 ? $"\nNote: {members.Count} nodes tolerate no more failures than {members.Count - 1}." : "";
        return $"""
            Created {directory.Root}. Keep it private and back it up: {directory.AuthorityKey} issues the cluster's certificates.
            The nodes' certificates expire on {expiresAt:yyyy-MM-dd}. Renew them with 'raftqueue init --renew'.{evenNote}

            Next steps:
            1. Install raftqueue and cluster-config/systemd/raftqueue.service on each machine.
            2. Copy each node's files to /etc/raftqueue on its machine:
            {string.Join('\n', members.Select(member => $"     {directory.Node(member.Id)} to {member.Host.Text}"))}
            3. Open TCP port {members[0].Port} to clients and port {members[0].PeerPort} to the other nodes.
            4. On each machine, run: systemctl enable --now raftqueue
            5. Connect:
                 export RAFTQUEUE_SERVER={Quote(string.Join(',', members.Select(member => member.Http)))}
                 export RAFTQUEUE_CA={Quote(Path.Combine(client, SettingsFile.Authority))}
                 export RAFTQUEUE_TOKEN_FILE={Quote(Path.Combine(client, SettingsFile.AdminToken))}
                 raftqueue cluster

            {Guide}
            """;
    }

    public static string AfterAdd(ClusterDirectory directory, Member member) =>
        $"""
            Created {directory.Node(member.Id)}.

            Next steps:
            1. Install raftqueue and cluster-config/systemd/raftqueue.service on {member.Host.Text}.
            2. Copy the files in {directory.Node(member.Id)} to /etc/raftqueue on that machine.
            3. On that machine, run: systemctl enable --now raftqueue
            4. Add the node to the cluster:
                 raftqueue cluster add {member.Id} --peer {Quote(member.Peer)} --http {Quote(member.Http)}
            5. Add {member.Http} to the addresses of your clients.

            {Guide}
            """;

    public static string AfterRenew(ClusterDirectory directory, string previous, DateTimeOffset expiresAt) =>
        $"""
            Issued certificates that expire on {expiresAt:yyyy-MM-dd}, and moved the previous ones to {previous}.
            The certificate authority is the same, so clients need no change.

            Next steps, for one node at a time:
            1. Copy node.crt and node.key from the node's directory in {directory.Root} to /etc/raftqueue on its machine.
            2. On that machine, run: systemctl restart raftqueue
            3. Wait until 'raftqueue health' succeeds for that node.

            {Guide}
            """;

    /// <summary>Quotes a word for a POSIX shell.</summary>
    private static string Quote(string word) => $"'{word.Replace("'", @"'\''", StringComparison.Ordinal)}'";
}

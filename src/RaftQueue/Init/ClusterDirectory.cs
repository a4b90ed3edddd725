using System.Globalization;
using System.Security.Cryptography;
using RaftQueue.Commands;
using RaftQueue.Output;

namespace RaftQueue.Init;

/// <summary>
/// The directory that <c>init</c> writes: <c>ca</c> with the certificate authority, <c>client</c>, and <c>nodeN</c> for each
/// node. The settings of the node with the highest id list all members, and the optional file <c>load-balancers</c> lists the
/// names that all certificates share. Only the owner has access, and no file is overwritten.
/// </summary>
internal sealed class ClusterDirectory(string root)
{
    private const string NodePrefix = "node";

    public string Root { get; } = Path.TrimEndingDirectorySeparator(root);

    public string Client => Path.Combine(Root, "client");

    public string AuthorityKey => Path.Combine(Root, "ca", "ca.key");

    private string AuthorityCertificate => Path.Combine(Root, "ca", SettingsFile.Authority);

    private string LoadBalancerFile => Path.Combine(Root, "load-balancers");

    public string Node(int id) => Path.Combine(Root, $"{NodePrefix}{id}");

    /// <summary>Writes the files of a new cluster and returns the time at which the nodes' certificates expire.</summary>
    public DateTimeOffset Create(SettingsFile settings, HostName[] loadBalancers, DateTimeOffset now)
    {
        if (Path.Exists(Root))
            throw new UsageException($"{Root} already exists; choose another --dir, or use --add or --renew for that cluster.");
        RequireDistinct(settings.Members, loadBalancers);
        var authority = CertificateAuthority.Create(now);
        (string token, string secret) = (NewSecret(), NewSecret());
        NodeCertificate[] certificates = [.. settings.Members.Select(member => authority.Issue(member, loadBalancers, now))];
        CreateAtomically(Root, staging =>
        {
            var staged = new ClusterDirectory(staging);
            Write(Path.Combine(staging, ".gitignore"), "*");
            staged.WriteLoadBalancers(loadBalancers);
            Write(staged.AuthorityCertificate, authority.CertificatePem);
            Write(staged.AuthorityKey, authority.KeyPem);
            Write(Path.Combine(staged.Client, SettingsFile.Authority), authority.CertificatePem);
            Write(Path.Combine(staged.Client, SettingsFile.AdminToken), token);
            foreach ((Member member, NodeCertificate certificate) in settings.Members.Zip(certificates))
                WriteNode(staged.Node(member.Id), settings.TextFor(member), certificate, authority.CertificatePem, token, secret);
        });
        return certificates[0].ExpiresAt;
    }

    /// <summary>Writes the directory of an additional node, with the settings and secrets of the newest one.</summary>
    public Member Add(HostName host, DateTimeOffset now)
    {
        int newest = NewestId();
        string file = Path.Combine(Node(newest), SettingsFile.Name);
        var settings = SettingsFile.Read(file);
        string advice = $"if a node was removed from the cluster, delete it from Members in {file}.";
        if (settings.Members.FirstOrDefault(member => member.Host == host) is { } existing)
            throw new UsageException($"{host.Text} is already node {existing.Id}; {advice}");
        if (settings.Members.Count >= InitCommand.MaxHosts)
            throw new UsageException($"a cluster has at most {InitCommand.MaxHosts} nodes; {advice}");

        // The newest node may have been removed before the token was rotated.
        string clientToken = Path.Combine(Client, SettingsFile.AdminToken);
        if (File.Exists(clientToken) && File.ReadAllText(clientToken).Trim() != Shared(SettingsFile.AdminToken))
            throw new UsageException($"the admin token in {Node(newest)} differs from {clientToken}; update the outdated copy.");

        int id = Math.Max(newest, settings.Members.Max(member => member.Id)) + 1;
        Member added = settings.Members[^1] with { Id = id, Host = host };
        HostName[] loadBalancers = ReadLoadBalancers();
        RequireDistinct([added], loadBalancers);
        NodeCertificate certificate = Issue(added, loadBalancers, now);
        CreateAtomically(Node(id), staging =>
            WriteNode(
                staging,
                settings.WithJoining(added).TextFor(added),
                certificate,
                Shared(SettingsFile.Authority),
                Shared(SettingsFile.AdminToken),
                Shared(SettingsFile.ClusterSecret)
            )
        );
        return added;

        string Shared(string name) => File.ReadAllText(Path.Combine(Node(newest), name)).Trim();
    }

    /// <summary>
    /// Gives every member a new certificate and key. Returns the directory to which the previous ones were moved, and the time at
    /// which the new ones expire.
    /// </summary>
    /// <param name="newLoadBalancers">The names that replace the recorded ones, or none to keep them.</param>
    /// <param name="now">The current time.</param>
    public (string Previous, DateTimeOffset ExpiresAt) Renew(HostName[] newLoadBalancers, DateTimeOffset now)
    {
        IReadOnlyList<Member> members = SettingsFile.Read(Path.Combine(Node(NewestId()), SettingsFile.Name)).Members;
        HostName[] loadBalancers = newLoadBalancers.Length > 0 ? newLoadBalancers : ReadLoadBalancers();
        RequireDistinct(members, loadBalancers);
        NodeCertificate[] certificates = [.. members.Select(member => Issue(member, loadBalancers, now))];
        string previous = Enumerable
            .Range(1, int.MaxValue)
            .Select(number => Path.Combine(Root, $"previous{number}"))
            .First(path => !Path.Exists(path));
        CreateDirectory(previous);
        if (newLoadBalancers.Length > 0 && File.Exists(LoadBalancerFile))
            File.Move(LoadBalancerFile, new ClusterDirectory(previous).LoadBalancerFile);
        WriteLoadBalancers(newLoadBalancers);
        foreach ((Member member, NodeCertificate certificate) in members.Zip(certificates))
        {
            Replace(SettingsFile.Certificate, certificate.CertificatePem);
            Replace(SettingsFile.Key, certificate.KeyPem);

            void Replace(string name, string content)
            {
                string path = Path.Combine(Node(member.Id), name);
                if (File.Exists(path)) // An interrupted renewal may have moved it already.
                    File.Move(path, Path.Combine(previous, $"{NodePrefix}{member.Id}{Path.GetExtension(name)}"));
                Write(path, content);
            }
        }

        return (previous, certificates[0].ExpiresAt);
    }

    private int NewestId()
    {
        int newest = (Directory.Exists(Root) ? Directory.GetDirectories(Root, $"{NodePrefix}*") : [])
            .Select(path =>
                int.TryParse(Path.GetFileName(path)[NodePrefix.Length..], CultureInfo.InvariantCulture, out int id) ? id : 0
            )
            .DefaultIfEmpty()
            .Max();
        return newest > 0
            ? newest
            : throw new UsageException($"{Root} contains no nodes; --dir must be a directory that 'raftqueue init' created.");
    }

    private HostName[] ReadLoadBalancers()
    {
        if (!File.Exists(LoadBalancerFile))
            return [];
        try
        {
            return [.. File.ReadAllText(LoadBalancerFile).Split().Where(name => name.Length > 0).Select(HostName.Parse)];
        }
        catch (UsageException exception)
        {
            throw new IOException($"{LoadBalancerFile} is invalid: {exception.Message}", exception);
        }
    }

    private void WriteLoadBalancers(HostName[] names)
    {
        if (names.Length > 0)
            Write(LoadBalancerFile, string.Join('\n', names.Select(name => name.Text)));
    }

    /// <summary>A certificate authenticates the node whose host it names, so a shared name must not be that of a node.</summary>
    private static void RequireDistinct(IEnumerable<Member> members, HostName[] loadBalancers)
    {
        if (members.FirstOrDefault(member => loadBalancers.Contains(member.Host)) is { } member)
            throw new UsageException(
                $"{member.Host.Text} cannot name both a node and a load balancer, "
                    + "because every node could then impersonate that node."
            );
    }

    private NodeCertificate Issue(Member member, HostName[] loadBalancers, DateTimeOffset now)
    {
        try
        {
            var authority = new CertificateAuthority(File.ReadAllText(AuthorityCertificate), File.ReadAllText(AuthorityKey));
            return authority.Issue(member, loadBalancers, now);
        }
        catch (Exception exception) when (exception is CryptographicException or ArgumentException)
        {
            throw new IOException($"cannot issue a certificate with {AuthorityKey}: {exception.Message}", exception);
        }
    }

    private static string NewSecret() => RandomNumberGenerator.GetHexString(64, lowercase: true);

    private static void WriteNode(
        string directory,
        string settings,
        NodeCertificate certificate,
        string authorityPem,
        string adminToken,
        string clusterSecret
    )
    {
        Write(Path.Combine(directory, SettingsFile.Name), settings);
        Write(Path.Combine(directory, SettingsFile.Certificate), certificate.CertificatePem);
        Write(Path.Combine(directory, SettingsFile.Key), certificate.KeyPem);
        Write(Path.Combine(directory, SettingsFile.Authority), authorityPem);
        Write(Path.Combine(directory, SettingsFile.AdminToken), adminToken);
        Write(Path.Combine(directory, SettingsFile.ClusterSecret), clusterSecret);
    }

    /// <summary>Fills a directory under a temporary name, so that a failure leaves nothing incomplete at the path.</summary>
    private static void CreateAtomically(string path, Action<string> fill)
    {
        string staging = $"{path}.{RandomNumberGenerator.GetHexString(16, lowercase: true)}";
        CreateDirectory(staging);
        try
        {
            fill(staging);
            Directory.Move(staging, path);
        }
        finally
        {
            if (Directory.Exists(staging))
                Directory.Delete(staging, recursive: true);
        }
    }

    private static void CreateDirectory(string path)
    {
        if (OperatingSystem.IsWindows())
            Directory.CreateDirectory(path);
        else
            Directory.CreateDirectory(path, UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute);
    }

    private static void Write(string path, string content)
    {
        CreateDirectory(Path.GetDirectoryName(path)!);
        using var writer = new StreamWriter(PrivateFile.CreateNew(path));
        writer.Write($"{content}\n");
    }
}

using System.CommandLine;
using System.Security.Authentication;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using RaftQueue.Client;
using RaftQueue.Output;
using RaftQueue.Server.Hosting;

namespace RaftQueue.Commands;

/// <summary>The options shared by all commands that connect to a cluster. Creates the client from them.</summary>
internal sealed class ClientSettings
{
    /// <summary>The hint that is shown for a 401 response.</summary>
    public const string TokenHint =
        "pass a valid token with --token or RAFTQUEUE_TOKEN, or in the file that RAFTQUEUE_TOKEN_FILE names. "
        + "If yours has expired or was revoked, ask an administrator for a new one";

    private const string PermissionHint =
        "the token lacks a role or a queue that this request needs. An administrator can list its permissions with "
        + "'raftqueue tokens' and issue a secret with more of them with 'raftqueue tokens create'";

    private const string UpgradeHint = "update every node to this release, then run 'raftqueue cluster upgrade'";

    private const string CertificateHint =
        "if this machine does not trust the certificate's issuer, pass the CA certificate file with --ca or RAFTQUEUE_CA";

    private const string UnreachableHint =
        "is a cluster running at that address? Start a local one with 'raftqueue dev', "
        + "or set the address with --server or RAFTQUEUE_SERVER";

    public const string DefaultServers = "http://127.0.0.1:8001,http://127.0.0.1:8002,http://127.0.0.1:8003";

    /// <summary>
    /// The minimum time between two outage messages, so that a long outage is not reported by every waiting request.
    /// </summary>
    private const long ReportIntervalMs = 60_000;

    /// <summary>How long requests are retried, so that a script survives a node restart.</summary>
    private static readonly TimeSpan RestartTime = TimeSpan.FromSeconds(30);

    private readonly Lock _lock = new();
    private long? _reportedAt;

    private readonly Option<string?> _server = new("--server")
    {
        Description =
            $"Comma-separated node addresses. Can also be set with RAFTQUEUE_SERVER. Default: "
            + $"the addresses of 'raftqueue dev', {DefaultServers}.",
        HelpName = "URL[,URL…]",
    };

    private readonly Option<string?> _token = new("--token")
    {
        Description =
            "A token's secret or the AdminToken, if the cluster requires one. Prefer RAFTQUEUE_TOKEN or RAFTQUEUE_TOKEN_FILE, "
            + "because other users of this machine can read command lines.",
        HelpName = "TOKEN",
    };

    private readonly Option<string?> _ca = new("--ca")
    {
        Description =
            "For HTTPS, a PEM file with the CA certificate that issued the nodes' certificates, "
            + "if this machine does not trust it. Can also be set with RAFTQUEUE_CA.",
        HelpName = "FILE",
    };

    private readonly Option<bool> _json = new("--json") { Description = "Print one JSON object per line." };

    public void AddTo(Command command)
    {
        AddServersTo(command);
        command.Add(_json);
    }

    /// <summary>Adds only the options for the cluster's address and for authentication.</summary>
    public void AddServersTo(Command command)
    {
        command.Add(_server);
        AddAuthenticationTo(command);
    }

    /// <summary>Adds only the options for authentication.</summary>
    public void AddAuthenticationTo(Command command)
    {
        command.Add(_token);
        command.Add(_ca);
    }

    public bool IsJson(ParseResult parsed) => parsed.GetValue(_json);

    /// <summary>Creates a client that retries during an outage and reports the outage on standard error.</summary>
    /// <exception cref="UsageException">An address is invalid.</exception>
    public RaftQueueClient Connect(ParseResult parsed)
    {
        RaftQueueClientOptions options = Options(Servers(parsed), parsed);
        return new RaftQueueClient(
            options with
            {
                MaxRetryDuration = RestartTime,
                OnNoResponse = error => ReportNoResponse(options.Servers, error),
            }
        );
    }

    /// <summary>Creates a client that does not report outages, for callers that do so themselves.</summary>
    public RaftQueueClient ConnectSilently(ParseResult parsed) => new(Options(Servers(parsed), parsed));

    /// <summary>Creates a client for a single node. It neither retries nor reports a missing response.</summary>
    public RaftQueueClient ConnectTo(Uri server, ParseResult parsed) =>
        new(Options([server], parsed) with { RequestTimeout = TimeSpan.FromSeconds(1), MaxRetryDuration = TimeSpan.Zero });

    private RaftQueueClientOptions Options(IReadOnlyList<Uri> servers, ParseResult parsed) =>
        new()
        {
            Servers = servers,
            Token = Token(parsed),
            CertificateAuthorities = Authorities(parsed),
        };

    /// <summary>Returns the server addresses, of which there is at least one.</summary>
    /// <exception cref="UsageException">An address is invalid.</exception>
    public List<Uri> Servers(ParseResult parsed) =>
        Parse(parsed.GetValue(_server) ?? FromEnvironment("RAFTQUEUE_SERVER") ?? DefaultServers);

    /// <summary>Returns the token, or null if none is set.</summary>
    /// <exception cref="UsageException">The token cannot be read, or cannot be sent in an HTTP header.</exception>
    public string? Token(ParseResult parsed)
    {
        (string? token, string source) = parsed.GetValue(_token) is { } option
            ? (option.Trim(), "--token")
            : TokenFromEnvironment();
        if (token is "")
            return null;
        return token is null || token.All(static character => character is > ' ' and <= '~')
            ? token
            : throw new UsageException($"{source} must contain only printable ASCII characters and no spaces.");
    }

    private static (string? Token, string Source) TokenFromEnvironment()
    {
        string? token = FromEnvironment("RAFTQUEUE_TOKEN");
        if (FromEnvironment("RAFTQUEUE_TOKEN_FILE") is not { } file)
            return (token, "RAFTQUEUE_TOKEN");
        if (token is not null)
            throw new UsageException("RAFTQUEUE_TOKEN and RAFTQUEUE_TOKEN_FILE are both set; unset one of them.");
        return SecretFile.TryRead(file, out string? secret, out string? error)
            ? (secret, $"the token in RAFTQUEUE_TOKEN_FILE (\"{file}\")")
            : throw new UsageException($"RAFTQUEUE_TOKEN_FILE {error}");
    }

    /// <summary>Returns the trusted CA certificates, or null to use the system's trust store.</summary>
    /// <exception cref="UsageException">The file contains no certificate.</exception>
    public X509Certificate2Collection? Authorities(ParseResult parsed) =>
        (parsed.GetValue(_ca) ?? FromEnvironment("RAFTQUEUE_CA")) is { } file ? ReadAuthorities(_ca.Name, file) : null;

    /// <exception cref="UsageException">The file contains no certificate.</exception>
    public static X509Certificate2Collection ReadAuthorities(string option, string file)
    {
        var authorities = new X509Certificate2Collection();
        try
        {
            authorities.ImportFromPemFile(file);
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException or CryptographicException)
        {
            throw new UsageException($"cannot read the {option} file \"{file}\": {exception.Message}");
        }

        return authorities.Count > 0
            ? authorities
            : throw new UsageException($"the {option} file \"{file}\" contains no PEM certificate.");
    }

    /// <summary>Returns advice on how to resolve a failure, or null if there is none.</summary>
    public static string? HintFor(RaftQueueException? exception) =>
        exception?.Code switch
        {
            "unauthorized" => TokenHint,
            "forbidden" => PermissionHint,
            "upgrade_required" => UpgradeHint,
            "wrong_state" when exception.Message.Contains("\"resumeState\": null", StringComparison.Ordinal) =>
                "to start the job over, add --clear-resume-state",
            "quota_exceeded" => "'raftqueue quotas' shows the quotas and their usage.",
            "unreachable" => exception.GetBaseException() is AuthenticationException ? CertificateHint : UnreachableHint,
            _ => null,
        };

    private void ReportNoResponse(IReadOnlyList<Uri> servers, RaftQueueException? error)
    {
        lock (_lock)
        {
            long now = Environment.TickCount64;
            if (now - _reportedAt < ReportIntervalMs)
                return;
            _reportedAt = now;
        }

        string problem = error?.Message ?? $"no response yet from {string.Join(", ", servers)}";
        Colored.WriteError($"{problem}; still trying");
        if (HintFor(error) is { } hint)
            Colored.WriteError($"{hint}");
    }

    private static List<Uri> Parse(string text)
    {
        var servers = new List<Uri>();
        foreach (string part in text.Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries))
        {
            if (!Uri.TryCreate(part, UriKind.Absolute, out Uri? uri) || !ClientOptionsRules.IsServer(uri))
            {
                throw new UsageException($"--server is \"{part}\"; expected comma-separated URLs such as http://127.0.0.1:8001.");
            }

            servers.Add(uri);
        }

        return servers.Count > 0 ? servers : throw new UsageException("--server must contain at least one address.");
    }

    private static string? FromEnvironment(string name) =>
        Environment.GetEnvironmentVariable(name)?.Trim() is { Length: > 0 } value ? value : null;
}

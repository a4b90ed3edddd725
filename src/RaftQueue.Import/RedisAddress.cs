using System.Globalization;
using System.Net;
using StackExchange.Redis;

namespace RaftQueue.Import;

/// <summary>
/// The address of a Redis server: <c>redis://[[USER]:PASSWORD@]HOST[:PORT][/DB]</c>, or <c>rediss://</c> for TLS.
/// </summary>
public sealed class RedisAddress
{
    private const int DefaultPort = 6379;
    private static readonly TimeSpan CommandTimeout = TimeSpan.FromMinutes(1); // A batch of large jobs can take a long time.

    private readonly Uri _uri;
    private readonly int _database;

    private RedisAddress(Uri uri, int database)
    {
        _uri = uri;
        _database = database;
    }

    /// <summary>
    /// Parses a Redis URL, or returns null if it is invalid. Callers must not display the input, which may contain a password.
    /// </summary>
    public static RedisAddress? Parse(string text)
    {
        if (
            !Uri.TryCreate(text, UriKind.Absolute, out Uri? uri)
            || uri.Scheme is not ("redis" or "rediss")
            || uri.Host.Length == 0
        )
            return null;
        string path = uri.AbsolutePath.Trim('/');
        int database = 0;
        return path.Length == 0 || int.TryParse(path, NumberStyles.None, CultureInfo.InvariantCulture, out database)
            ? new RedisAddress(uri, database)
            : null;
    }

    /// <summary>Returns the address without the user name and password.</summary>
    public override string ToString() => $"{_uri.Scheme}://{_uri.IdnHost}:{Port}/{_database}";

    private int Port => _uri.IsDefaultPort || _uri.Port < 0 ? DefaultPort : _uri.Port;

    internal ConfigurationOptions ToOptions()
    {
        string[] credentials = _uri.UserInfo.Split(':', 2);
        var options = new ConfigurationOptions
        {
            DefaultDatabase = _database,
            Ssl = _uri.Scheme == "rediss",
            User = credentials[0].Length > 0 ? Uri.UnescapeDataString(credentials[0]) : null,
            Password = credentials.Length > 1 ? Uri.UnescapeDataString(credentials[1]) : null,
            ClientName = "raftqueue import",
            AllowAdmin = true, // Required for CLIENT LIST, which is used to detect BullMQ workers.
            // The handshake must use no command that a Sentinel lacks, so that the import can recognize one.
            CommandMap = CommandMap.Create(new HashSet<string>(StringComparer.Ordinal) { "ECHO" }, available: false),
            TieBreaker = "",
            AsyncTimeout = (int)CommandTimeout.TotalMilliseconds,
            SyncTimeout = (int)CommandTimeout.TotalMilliseconds,
        };
        options.EndPoints.Add(
            IPAddress.TryParse(_uri.IdnHost, out IPAddress? address)
                ? new IPEndPoint(address, Port)
                : new DnsEndPoint(_uri.IdnHost, Port)
        );
        return options;
    }
}

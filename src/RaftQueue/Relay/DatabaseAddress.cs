using System.Data.Common;
using System.Runtime.InteropServices;
using System.Text.RegularExpressions;
using MySqlConnector;
using Npgsql;
using RaftQueue.Commands;

namespace RaftQueue.Relay;

/// <summary>
/// Parses a database URL, such as <c>postgres://user:password@host:5432/name?sslmode=require</c>. Error messages never repeat the
/// URL.
/// </summary>
internal static partial class DatabaseAddress
{
    private const string ExpectedFormat =
        "postgres://USER:PASSWORD@HOST/NAME or mysql://USER:PASSWORD@HOST/NAME; in a password, write / ? # @ : "
        + "% as %2F %3F %23 %40 %3A %25";

    /// <summary>Creates a data source without connecting.</summary>
    /// <exception cref="UsageException">The URL is invalid, or has an option that the driver does not support.</exception>
    public static DbDataSource Open(string address)
    {
        // An unescaped delimiter in the password ends that part of the URL early, and the rest of the password could then leak
        // into an error message.
        if (
            !Uri.TryCreate(address, UriKind.Absolute, out Uri? uri)
            || uri.Fragment.Length > 0
            || uri.PathAndQuery.Contains('@', StringComparison.Ordinal)
        )
            throw InvalidAddress();
        return uri.Scheme switch
        {
            "postgres" or "postgresql" => new NpgsqlSlimDataSourceBuilder(
                Fill(PostgreSqlDefaults(), uri, "Host", "Username").ConnectionString
            )
                .EnableTransportSecurity()
                .EnableIntegratedSecurity()
                .Build(),
            "mysql" or "mariadb" => new MySqlDataSource(
                Fill(new MySqlConnectionStringBuilder(), uri, "Server", "User ID").ConnectionString
            ),
            _ => throw InvalidAddress(),
        };
    }

    /// <summary>Removes the credentials from any URLs in a message that may echo the user's input.</summary>
    public static string WithoutPasswords(string text) => Password().Replace(text, "://…@");

    private static NpgsqlConnectionStringBuilder PostgreSqlDefaults()
    {
        // The relay has no session state to reset, and behind a pooler, DISCARD ALL would reset another client's session.
        var defaults = new NpgsqlConnectionStringBuilder { NoResetOnClose = true };
        // Npgsql tries GSS encryption first, and .NET prints an error if it cannot load the Kerberos library for that.
        if (
            OperatingSystem.IsLinux()
            && Environment.GetEnvironmentVariable("PGGSSENCMODE") is null
            && !NativeLibrary.TryLoad("libgssapi_krb5.so.2", out _)
        )
            defaults.GssEncryptionMode = GssEncryptionMode.Disable;
        return defaults;
    }

    private static T Fill<T>(T builder, Uri uri, string host, string user)
        where T : DbConnectionStringBuilder
    {
        string[] credentials = uri.UserInfo.Split(':', 2);
        if (uri.DnsSafeHost.Length > 0)
            builder[host] = uri.DnsSafeHost;
        if (uri.Port > 0)
            builder["Port"] = uri.Port;
        if (credentials[0].Length > 0)
            builder[user] = Uri.UnescapeDataString(credentials[0]);
        if (credentials.Length > 1)
            builder["Password"] = Uri.UnescapeDataString(credentials[1]);
        if (uri.AbsolutePath.Length > 1)
            builder["Database"] = Uri.UnescapeDataString(uri.AbsolutePath[1..]);
        foreach (string option in uri.Query.TrimStart('?').Split('&', StringSplitOptions.RemoveEmptyEntries))
        {
            string[] parts = option.Split('=', 2);
            string name = Uri.UnescapeDataString(parts[0]);
            bool isSsl = name.Equals("sslmode", StringComparison.OrdinalIgnoreCase);
            string value = Uri.UnescapeDataString(parts.ElementAtOrDefault(1) ?? "");
            try
            {
                // the drivers spell verify-full as VerifyFull
                builder[isSsl ? "SSL Mode" : name] = isSsl ? value.Replace("-", "", StringComparison.Ordinal) : value;
            }
            catch (Exception exception) when (exception is ArgumentException or FormatException or InvalidCastException)
            {
                throw new UsageException($"the DATABASE option \"{name}\" is unknown to the driver or has an invalid value.");
            }
        }

        return builder;
    }

    private static UsageException InvalidAddress() => new($"DATABASE is not a valid database URL; expected {ExpectedFormat}.");

    [GeneratedRegex(@"://[^\s']*@", RegexOptions.None, matchTimeoutMilliseconds: 1000)]
    private static partial Regex Password();
}

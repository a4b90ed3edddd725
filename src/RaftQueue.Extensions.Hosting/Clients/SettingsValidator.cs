using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Microsoft.Extensions.Options;
using RaftQueue.Client;

namespace RaftQueue.Extensions.Hosting;

/// <summary>Validates the final settings of one client.</summary>
/// <param name="optionsName">The name of the options to validate.</param>
/// <param name="connectionName">The name of the client's connection string.</param>
/// <param name="connects">False if a test queue replaces the client, which then needs no servers or certificates.</param>
internal sealed class SettingsValidator(string optionsName, string connectionName, bool connects)
    : IValidateOptions<RaftQueueClientSettings>
{
    private static readonly TimeSpan MaxDuration = TimeSpan.FromDays(1);

    public static X509Certificate2Collection ReadAuthorities(string file)
    {
        var authorities = new X509Certificate2Collection();
        authorities.ImportFromPemFile(file);
        return authorities;
    }

    public ValidateOptionsResult Validate(string? name, RaftQueueClientSettings options)
    {
        if (name != optionsName)
            return ValidateOptionsResult.Skip;
        string[] errors =
        [
            .. options.Errors,
            .. FindErrors(options).Select(error => $"RaftQueue client \"{connectionName}\": {error}."),
        ];
        return errors.Length == 0 ? ValidateOptionsResult.Success : ValidateOptionsResult.Fail(errors);
    }

    private IEnumerable<string> FindErrors(RaftQueueClientSettings settings)
    {
        if (connects && settings.Servers.Count == 0 && settings.Errors.Count == 0)
            yield return $"Servers is missing. Set ConnectionStrings:{connectionName}, for example to http://127.0.0.1:8001";
        if (!settings.Servers.All(SettingsReader.IsServer))
            yield return $"Servers {SettingsReader.ServersRule}";
        if (settings.Token is { } token && (token.Length == 0 || token.AsSpan().ContainsAnyExceptInRange(' ', '~')))
            yield return "Token must consist of printable ASCII characters";
        if (settings.Source?.EnumerateRunes().Count() > 128)
            yield return "Source must have at most 128 characters";
        if (settings.RequestTimeout <= TimeSpan.Zero || settings.RequestTimeout > MaxDuration)
            yield return "RequestTimeout must be positive and at most one day";
        if (settings.RetryFor < TimeSpan.Zero || settings.RetryFor > MaxDuration)
            yield return "RetryFor must be between zero and one day";
        if (settings.WorkerRetryFor < TimeSpan.Zero || settings.WorkerRetryFor > MaxDuration)
            yield return "WorkerRetryFor must be between zero and one day";
        if (settings is { CertificateAuthorityFile: not null, Handler: not null })
            yield return "CertificateAuthorityFile cannot be combined with Handler";
        else if (connects && settings.CertificateAuthorityFile is { } file && FindFileError(file) is { } error)
            yield return $"CertificateAuthorityFile {error}";
    }

    private static string? FindFileError(string file)
    {
        try
        {
            return ReadAuthorities(file).Count == 0 ? "contains no PEM certificate" : null;
        }
        catch (Exception exception)
            when (exception is IOException or UnauthorizedAccessException or CryptographicException or ArgumentException)
        {
            // The exception's message would quote the setting's value.
            return $"cannot be read ({exception.GetType().Name})";
        }
    }
}

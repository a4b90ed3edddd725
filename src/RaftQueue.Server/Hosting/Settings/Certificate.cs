using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.Extensions.Configuration;

namespace RaftQueue.Server.Hosting;

/// <summary>
/// Validates and applies the HTTPS certificate settings, which are in ASP.NET Core's usual place,
/// <c>Kestrel:Certificates:Default</c>. All other Kestrel settings are rejected, because <c>Kestrel:Endpoints</c>, for example,
/// would open addresses that bypass this server's checks.
/// </summary>
internal static class Certificate
{
    public const string SectionName = "Kestrel";

    /// <summary>Validates the <c>Kestrel</c> section without loading the certificate.</summary>
    /// <exception cref="SettingsException">
    /// A setting is unknown, or <paramref name="http"/> requires a certificate and none is configured.
    /// </exception>
    public static void Check(IConfiguration configuration, HttpAddress http)
    {
        var kestrel = new SettingsSection(configuration.GetSection(SectionName));
        SettingsSection certificates = kestrel.Section("Certificates");
        SettingsSection certificate = certificates.Section("Default");
        kestrel.RefuseUnknown();
        certificates.RefuseUnknown();
        string path = certificate.Text("Path", "a PEM or PFX file", static _ => true, defaultValue: "");
        string subject = certificate.Text(
            "Subject",
            "the subject of a certificate in a store",
            static _ => true,
            defaultValue: ""
        );
        certificate.Allow("KeyPath", "Password", "Store", "Location", "AllowInvalid");
        certificate.RefuseUnknown();
        if (!http.IsHttps || path.Length + subject.Length > 0)
            return;
        throw new SettingsException(
            $"{certificate.PathOf("Path")} is missing, but https at \"{http.Text}\" requires it; it must be a PEM file, "
                + $"with {certificate.PathOf("KeyPath")}, or a PFX file, with {certificate.PathOf("Password")}."
        );
    }

    /// <summary>Enables HTTPS with the configured certificate.</summary>
    /// <exception cref="SettingsException">The certificate cannot be loaded.</exception>
    public static void Use(ListenOptions listen, IConfiguration configuration)
    {
        IConfigurationSection kestrel = configuration.GetSection(SectionName);
        IConfigurationSection certificate = kestrel.GetSection("Certificates:Default");
        string? file = certificate["Path"];
        try
        {
            // Detect a missing private key here, because Kestrel would not fail until the node is already running.
            if (
                File.Exists(file)
                && string.IsNullOrEmpty(certificate["KeyPath"])
                && X509Certificate2.GetCertContentType(file) == X509ContentType.Cert
            )
                throw new SettingsException(
                    $"{certificate.Path}:KeyPath is missing; it must be the PEM file with the private key for \"{file}\"."
                );
            listen.KestrelServerOptions.Configure(kestrel);
            listen.UseHttps();
        }
        catch (Exception exception)
            when (exception is IOException or UnauthorizedAccessException or CryptographicException or InvalidOperationException)
        {
            throw new SettingsException(
                $"{certificate.Path} (\"{file ?? certificate["Subject"]}\") cannot be used: "
                    + $"{exception.Message.ReplaceLineEndings(" ")}",
                exception
            );
        }
    }
}

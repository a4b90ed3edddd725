using System.Buffers;
using System.Globalization;
using System.Security.Cryptography;
using RaftQueue.JobService;

namespace RaftQueue.Faktory.Protocol;

/// <summary>The challenge in one connection's greeting, and the verification of the client's response to it.</summary>
internal sealed class Login
{
    private const int SaltCharacters = 32;

    private readonly NodeServices _services;
    private readonly FaktoryPassword _password;
    private readonly string _salt;

    // A node without state does not know the cluster's salt, so it can verify only the AdminToken.
    private static readonly string LocalSalt = RandomNumberGenerator.GetHexString(SaltCharacters, lowercase: true);

    public Login(NodeServices services, FaktoryPassword password)
    {
        (_services, _password) = (services, password);
        _salt = services.Access.Salt is { Length: > 0 } salt ? salt : LocalSalt;
    }

    /// <summary>The hash iteration count and the salt, as JSON members for the greeting.</summary>
    public string Challenge =>
        string.Create(CultureInfo.InvariantCulture, $"\"i\":{TokenSecret.FaktoryIterations},\"s\":\"{_salt}\"");

    /// <summary>Returns the caller whose password has this hexadecimal hash.</summary>
    /// <exception cref="FaktoryException">The password is wrong, or cannot be checked without a leader.</exception>
    public async Task<Caller> VerifyAsync(string? passwordHash, IFaktoryConnection client)
    {
        byte[] proof = new byte[SHA256.HashSizeInBytes];
        if (
            Convert.FromHexString(passwordHash ?? "", proof, out _, out int length) == OperationStatus.Done
            && length == proof.Length
        )
        {
            if (_password.Verify(proof, _salt, out bool isPrevious))
            {
                if (isPrevious)
                    client.ReportPreviousPassword();
                return Caller.Administrator;
            }

            // The token may have just been created or revoked through another node. During an outage, a known token may still
            // connect, because its commands are checked again.
            bool isCurrent = await _services.Access.TryCatchUpAsync();
            if (_services.Access.FindByFaktory(proof) is { } caller)
                return caller;
            if (_services.IsStray)
                throw new FaktoryException(FaktoryException.Stray);
            if (!isCurrent || _salt == LocalSalt)
                throw new FaktoryException("this node cannot verify the password yet; retry or connect to another node");
        }

        client.ReportFailedLogin(isPasswordMissing: string.IsNullOrEmpty(passwordHash));
        await _services.Audit.RecordUnidentifiedAsync(
            AccessPolicy.AnyToken,
            new AuditedRequest("Faktory", client.Address, "HELLO")
        );
        throw new FaktoryException("Invalid password");
    }
}

using System.Buffers;
using System.Globalization;
using System.Security.Cryptography;
using RaftQueue.JobService;

namespace RaftQueue.Faktory.Protocol;

/// <summary>The challenge in one connection's greeting, and the verification of the client's response to it.</summary>
internal sealed class Login
{
    private const int SaltCharacters = 32;

    private readonly AccessService _access;
    private readonly AuditService _audit;
    private readonly FaktoryPassword _password;
    private readonly string _salt;

    // A node without state does not know the cluster's salt, so it can verify only the AdminToken.
    private static readonly string LocalSalt = RandomNumberGenerator.GetHexString(SaltCharacters, lowercase: true);

    public Login(NodeServices services, FaktoryPassword password)
    {
        (_access, _audit, _password) = (services.Access, services.Audit, password);
        _salt = _access.Salt is { Length: > 0 } salt ? salt : LocalSalt;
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
            bool isCurrent = await _access.TryCatchUpAsync();
            if (_access.FindByFaktory(proof) is { } caller)
                return caller;
            if (!isCurrent || _salt == LocalSalt)
                throw new FaktoryException("this node cannot verify the password yet; retry or connect to another node");
        }

        client.ReportFailedLogin(isPasswordMissing: string.IsNullOrEmpty(passwordHash));
        await _audit.RecordUnidentifiedAsync(AccessPolicy.AnyToken, new AuditedRequest("Faktory", client.Address, "HELLO"));
        throw new FaktoryException("Invalid password");
    }
}

using System.Buffers.Text;
using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using Microsoft.AspNetCore.Http;
using RaftQueue.JobService;
using RaftQueue.Primitives;

namespace RaftQueue.Server.Http;

/// <summary>
/// Issues and validates the session cookies of access tokens: <c>expiry.proof.signature</c>. The state has only a hash of the
/// proof, so a backup does not allow forging a cookie. The expiry is signed with the hash of the secret, which the cookie does
/// not reveal, so a stolen cookie cannot be renewed. A session ends when its secret expires or is revoked.
/// </summary>
internal sealed class TokenSessions(AccessService access, IClock clock)
{
    private const int ProofCharacters = 43;

    /// <summary>The name differs between clusters, because all ports of a host share their cookies.</summary>
    private string CookieName => $"raftqueue-token-{access.Salt.AsSpan(0, Math.Min(8, access.Salt.Length))}";

    public void Begin(HttpContext http, Caller caller, ReadOnlySpan<char> secret)
    {
        string expiry = BrowserSession.NewExpiry(clock);
        string proof = Base64Url.EncodeToString(TokenSecret.SessionProof(secret));
        http.Response.Cookies.Append(CookieName, $"{expiry}.{proof}.{Sign(caller, expiry)}", BrowserSession.OptionsFor(http));
    }

    public void End(HttpContext http) => http.Response.Cookies.Delete(CookieName, BrowserSession.OptionsFor(http));

    public bool HasCookie(HttpRequest request) => request.Headers.Cookie.Count > 0 && request.Cookies.ContainsKey(CookieName);

    /// <summary>Returns the caller of the request's session, or null if it has no valid one.</summary>
    public Caller? Find(HttpRequest request)
    {
        if (!HasCookie(request) || request.Cookies[CookieName]?.Split('.') is not [string expiry, string proof, string signature])
            return null;
        if (proof.Length != ProofCharacters || !Base64Url.IsValid(proof))
            return null;
        return
            access.FindBySession(Base64Url.DecodeFromChars(proof)) is { } caller
            && CryptographicOperations.FixedTimeEquals(
                Encoding.UTF8.GetBytes(signature),
                Encoding.UTF8.GetBytes(Sign(caller, expiry))
            )
            && long.TryParse(expiry, NumberStyles.None, CultureInfo.InvariantCulture, out long expiryMs)
            && expiryMs > clock.WallUnixMs
            ? caller
            : null;
    }

    private static string Sign(Caller caller, string expiry) =>
        Convert.ToHexStringLower(HMACSHA256.HashData(caller.Token!.BearerHash.Span, Encoding.UTF8.GetBytes(expiry)));
}

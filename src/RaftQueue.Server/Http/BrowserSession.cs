using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using Microsoft.AspNetCore.Http;
using RaftQueue.Primitives;

namespace RaftQueue.Server.Http;

/// <summary>
/// A browser's session after the token has been entered: a cookie with the expiry time and an HMAC-SHA256 of it, keyed with a key
/// derived from the token. The cookie does not reveal the token, is not readable by scripts, and is accepted by every node that
/// has the same token.
/// </summary>
internal sealed class BrowserSession(AdminToken token, IClock clock)
{
    private static readonly TimeSpan MaxLifetime = TimeSpan.FromDays(30); // or until the browser is closed

    private readonly byte[] _key = token.DeriveKey("browser session");

    /// <summary>
    /// Cookies are shared by all ports of a host, so the name depends on the token to keep clusters on one machine apart.
    /// </summary>
    private readonly string _cookie = $"raftqueue-{Convert.ToHexStringLower(token.DeriveKey("name of the cookie").AsSpan(0, 4))}";

    public void Begin(HttpContext http)
    {
        string expiry = (clock.WallUnixMs + (long)MaxLifetime.TotalMilliseconds).ToString(CultureInfo.InvariantCulture);
        http.Response.Cookies.Append(
            _cookie,
            $"{expiry}.{Sign(expiry)}",
            new CookieOptions
            {
                HttpOnly = true,
                SameSite = SameSiteMode.Strict,
                Secure = http.Request.IsHttps,
            }
        );
    }

    public bool IsValid(HttpRequest request)
    {
        if (request.Headers.Cookie.Count == 0 || request.Cookies[_cookie]?.Split('.') is not [string expiry, string signature])
            return false;
        return CryptographicOperations.FixedTimeEquals(Encoding.UTF8.GetBytes(signature), Encoding.UTF8.GetBytes(Sign(expiry)))
            && long.Parse(expiry, CultureInfo.InvariantCulture) > clock.WallUnixMs;
    }

    private string Sign(string expiry) => Convert.ToHexStringLower(HMACSHA256.HashData(_key, Encoding.UTF8.GetBytes(expiry)));
}

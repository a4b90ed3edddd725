using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using Microsoft.AspNetCore.Http;
using RaftQueue.Primitives;

namespace RaftQueue.Server.Http;

/// <summary>
/// Issues and validates the dashboard's session cookie, which a browser receives in exchange for the admin token. The cookie
/// holds an expiry time, signed with HMAC-SHA256 under a key derived from the token. It does not reveal the token, is not
/// readable by scripts, and is accepted by every node that has the same token.
/// </summary>
internal sealed class BrowserSession(AdminToken token, IClock clock)
{
    // The session also ends when the browser is closed.
    private static readonly TimeSpan MaxLifetime = TimeSpan.FromHours(12);

    private readonly byte[] _key = token.DeriveKey("browser session");

    /// <summary>
    /// The cookie's name. It is derived from the token so that clusters on one machine do not overwrite each other's cookies,
    /// which all ports of a host share.
    /// </summary>
    private readonly string _cookie = $"raftqueue-{Convert.ToHexStringLower(token.DeriveKey("name of the cookie").AsSpan(0, 4))}";

    public void Begin(HttpContext http)
    {
        string expiry = NewExpiry(clock);
        http.Response.Cookies.Append(_cookie, $"{expiry}.{Sign(expiry)}", OptionsFor(http));
    }

    /// <summary>
    /// Makes the browser delete its cookie. A copy of the cookie stays valid until it expires, because nodes store no sessions.
    /// </summary>
    public void End(HttpContext http) => http.Response.Cookies.Delete(_cookie, OptionsFor(http));

    public bool IsValid(HttpRequest request)
    {
        if (request.Headers.Cookie.Count == 0 || request.Cookies[_cookie]?.Split('.') is not [string expiry, string signature])
            return false;
        return CryptographicOperations.FixedTimeEquals(Encoding.UTF8.GetBytes(signature), Encoding.UTF8.GetBytes(Sign(expiry)))
            && long.Parse(expiry, CultureInfo.InvariantCulture) > clock.WallUnixMs;
    }

    /// <summary>Returns the end of a session that starts now, in Unix ms.</summary>
    public static string NewExpiry(IClock clock) =>
        (clock.WallUnixMs + (long)MaxLifetime.TotalMilliseconds).ToString(CultureInfo.InvariantCulture);

    public static CookieOptions OptionsFor(HttpContext http) =>
        new()
        {
            HttpOnly = true,
            SameSite = SameSiteMode.Strict,
            Secure = http.Request.IsHttps,
        };

    private string Sign(string expiry) => Convert.ToHexStringLower(HMACSHA256.HashData(_key, Encoding.UTF8.GetBytes(expiry)));
}

using System.Reflection;

namespace RaftQueue.Extensions.Hosting;

/// <summary>
/// Build-time OpenAPI generation runs the whole application, including its hosted services, and then exits without stopping it.
/// No background service may use a cluster in that process. <c>dotnet ef</c> needs no check, because it never starts the host.
/// </summary>
internal static class DesignTime
{
    /// <summary>Whether this process is that tool. ASP.NET Core documents this check.</summary>
    public static bool IsActive { get; } = Assembly.GetEntryAssembly()?.GetName().Name == "GetDocument.Insider";
}

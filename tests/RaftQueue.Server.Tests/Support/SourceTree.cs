namespace RaftQueue.Server.Tests.Support;

/// <summary>The working tree from which the tests were built.</summary>
internal static class SourceTree
{
    public static string Root { get; } = FindRoot(AppContext.BaseDirectory);

    private static string FindRoot(string directory) =>
        File.Exists(Path.Combine(directory, "RaftQueue.sln")) ? directory : FindRoot(Path.GetDirectoryName(directory)!);
}

namespace RaftQueue.Releases;

/// <summary>Starts the workers in the folder <c>workers</c> with the client libraries of one release.</summary>
internal sealed class Workers : IDisposable
{
    private readonly string _scripts = Directory.CreateTempSubdirectory("raftqueue-workers-").FullName;
    private readonly string _sources;

    /// <param name="sources">The release's sources, with a Release build of tests/releases/workers/dotnet.</param>
    public Workers(string sources)
    {
        _sources = sources;
        Child.Run(Path.Combine(sources, "tests/scripts/typescript-client.sh"), _scripts);
        File.Copy(Path.Combine(Folder, "worker.mjs"), Path.Combine(_scripts, "worker.mjs"));
    }

    public static string[] Languages { get; } = ["dotnet", "python", "typescript"];

    private string Folder => Path.Combine(_sources, "tests/releases/workers");

    public Child Start(string language, string name, IEnumerable<string> queues, Api api)
    {
        string[] program = language switch
        {
            "dotnet" => [Path.Combine(Folder, "dotnet/bin/Release/net11.0/RaftQueue.ReleaseWorker")],
            "python" => ["/usr/bin/python3", Path.Combine(Folder, "worker.py")],
            "typescript" => ["node", Path.Combine(_scripts, "worker.mjs")],
            _ => throw new ArgumentException($"There is no worker in {language}.", nameof(language)),
        };
        return new Child(
            [.. program, name, .. queues],
            ("RAFTQUEUE_SERVER", api.Server),
            ("RAFTQUEUE_TOKEN", Api.AdminToken),
            ("PYTHONPATH", Path.Combine(_sources, "clients/python/src"))
        );
    }

    public void Dispose() => Directory.Delete(_scripts, recursive: true);
}

using System.Xml.Linq;

namespace RaftQueue.Suites.Packages;

/// <summary>A user's home directory, with the packages in <c>release</c> and a Git repository in <c>raftqueue</c>.</summary>
public sealed class Home : Sandbox
{
    private readonly Lazy<string> _packages;

    public Home() => _packages = new(BuildPackages);

    public static string Version { get; } =
        XDocument.Parse(ReadSource("Directory.Build.props")).Descendants("Version").Single().Value;

    /// <summary>The directory of the packages, which the first access builds.</summary>
    public string Packages => _packages.Value;

    /// <summary>Returns the commands in a section of the installation guide.</summary>
    public static string Guide(string heading) => Markdown.Code("docs/operations/installing.md", "sh", $"{heading}\n");

    /// <summary>Commits the working tree to the repository, because a clone would lack uncommitted changes.</summary>
    public void CommitSources()
    {
        Run($"git init --quiet {Scratch.Path("raftqueue")}");
        string[] git = ["git", "--git-dir", Scratch.Path("raftqueue/.git"), "--work-tree", Root];
        Run($"{git} add --all");
        Run($"{git} -c user.name=Test -c user.email=test@example.org commit --quiet --allow-empty --message Sources");
    }

    private string BuildPackages()
    {
        Require("make jq npm python3-pip python3-setuptools python3-wheel");
        string unusable = Directory.CreateDirectory(Scratch.Path("unusable")).FullName;
        foreach (string program in (string[])["helm", "docker"])
            File.CreateSymbolicLink(Path.Combine(unusable, program), "/bin/false");
        AddToPath(unusable);

        // The build keeps the real home directory, because the checkout's restored projects refer to its NuGet cache.
        string commands = Guide("Build the packages").Replace("$HOME", Scratch.Directory, StringComparison.Ordinal);
        // A build server would outlive the command, and keep its output open.
        Run($"MSBUILDDISABLENODEREUSE=1 UseSharedCompilation=false bash -ec {commands}");
        return Scratch.Path("release");
    }
}

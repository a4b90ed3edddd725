using System.Reflection;
using System.Reflection.Metadata;
using System.Reflection.PortableExecutable;
using System.Xml.Linq;

namespace RaftQueue.Architecture.Tests;

/// <summary>Checks the allowed project references, both in the project files and in the compiled assemblies.</summary>
public sealed class ReferenceTests
{
    /// <summary>
    /// The packages that each project may use in addition to the framework. Analyzers are not shipped and do not count.
    /// </summary>
    private static readonly Dictionary<string, string[]> AllowedPackages = new(StringComparer.Ordinal)
    {
        ["RaftQueue"] =
        [
            "Microsoft.Extensions.DependencyInjection.Abstractions",
            "Microsoft.Extensions.Logging.Abstractions",
            "MySqlConnector",
            "Npgsql",
            "Spectre.Console",
            "System.CommandLine",
        ],
        ["RaftQueue.Extensions.Hosting"] =
        [
            "Microsoft.Extensions.Diagnostics.HealthChecks",
            "Microsoft.Extensions.Hosting",
            "OpenTelemetry.Api.ProviderBuilderExtensions",
        ],
        ["RaftQueue.Hangfire"] = ["Hangfire.Core", "Newtonsoft.Json"],
        ["RaftQueue.Import"] = ["StackExchange.Redis"],
        ["RaftQueue.Jobs"] = ["System.IO.Hashing"],
        ["RaftQueue.JobService"] = ["Microsoft.Extensions.Caching.Memory"],
        ["RaftQueue.Kafka"] = ["Confluent.Kafka", "System.CommandLine", "System.IO.Hashing"],
        ["RaftQueue.MessagePack"] = ["DotNext"],
        ["RaftQueue.Outbox.EntityFrameworkCore"] = ["Microsoft.EntityFrameworkCore.Relational"],
        ["RaftQueue.Runtime"] = ["Cronos", "TimeZoneConverter"],
        ["RaftQueue.Server"] = ["OpenTelemetry.Exporter.OpenTelemetryProtocol", "OpenTelemetry.Exporter.Prometheus.AspNetCore"],
        ["RaftQueue.Testing"] = ["Microsoft.AspNetCore.TestHost"],
        ["RaftQueue.Transport"] = ["MessagePack"],
    };

    public static TheoryData<string> Projects()
    {
        var projects = new TheoryData<string>();
        foreach (string projectName in ProjectGraph.Direct.Keys)
            projects.Add(projectName);
        return projects;
    }

    [Fact]
    public void EveryProjectIsInTheGraph() =>
        Assert.Equal(ProjectGraph.Direct.Keys.Order(StringComparer.Ordinal).ToList(), Repository.Projects.ToList());

    [Theory]
    [MemberData(nameof(Projects))]
    public void TheStrongNameNeverChanges(string projectName) =>
        Assert.Equal(
            "df5682aeaa62744a",
            Convert.ToHexStringLower(AssemblyName.GetAssemblyName(Repository.AssemblyOf(projectName)).GetPublicKeyToken() ?? [])
        );

    [Theory]
    [MemberData(nameof(Projects))]
    public void ProjectFileHasExactlyTheAllowedReferences(string projectName)
    {
        XDocument project = Load(projectName);
        IEnumerable<string> named = project
            .Descendants("ProjectReference")
            .Select(reference => Path.GetFileNameWithoutExtension(reference.Attribute("Include")!.Value.Replace('\\', '/')));
        Assert.Equal(ProjectGraph.Direct[projectName].Order(StringComparer.Ordinal), named.Order(StringComparer.Ordinal));
    }

    [Theory]
    [MemberData(nameof(Projects))]
    public void ProjectFileUsesOnlyAllowedPackages(string projectName)
    {
        IEnumerable<string> packages = Load(projectName)
            .Descendants("PackageReference")
            .Select(reference => reference.Attribute("Include")!.Value);
        Assert.Empty(packages.Except(AllowedPackages.GetValueOrDefault(projectName, []), StringComparer.Ordinal));
    }

    [Fact]
    public void TheBundledServerAddsOnlyThePackagesOfItsProjects()
    {
        IEnumerable<string> allowed = ProjectGraph
            .Reachable("RaftQueue.Server")
            .SelectMany(project => AllowedPackages.GetValueOrDefault(project, []))
            .Append("System.Diagnostics.DiagnosticSource");
        IEnumerable<string> packages = XDocument
            .Load(Path.Combine(Repository.Source, "BundledServer.props"))
            .Descendants("PackageReference")
            .Select(reference => reference.Attribute("Include")!.Value);
        Assert.Empty(packages.Except(allowed, StringComparer.Ordinal));
    }

    [Theory]
    [MemberData(nameof(Projects))]
    public void AssemblyReferencesOnlyReachableProjects(string projectName)
    {
        IReadOnlyList<string> references = AssemblyReferences(projectName);
        Assert.Contains("System.Runtime", references, StringComparer.Ordinal);
        HashSet<string> reachable = ProjectGraph.Reachable(projectName);
        IEnumerable<string> ours = references.Where(name => name.StartsWith("RaftQueue", StringComparison.OrdinalIgnoreCase));
        Assert.DoesNotContain(ours, name => !reachable.Contains(name));
    }

    [Theory]
    [MemberData(nameof(Projects))]
    public void OnlyTheServerAndItsHostsMayTouchAspNetCore(string projectName)
    {
        if (
            projectName
            is "RaftQueue.Server"
                or "RaftQueue"
                or "RaftQueue.Testing"
                or "RaftQueue.Embedded"
                or "RaftQueue.AspNetCore"
        )
            return;
        bool mayUseExtensions =
            projectName
            is "RaftQueue.Extensions.Hosting"
                or "RaftQueue.Hangfire"
                or "RaftQueue.Outbox"
                or "RaftQueue.JobService"
                or "RaftQueue.Faktory";
        Assert.DoesNotContain(AssemblyReferences(projectName), name =>
            name.StartsWith("Microsoft.AspNetCore", StringComparison.Ordinal)
            || (!mayUseExtensions && name.StartsWith("Microsoft.Extensions", StringComparison.Ordinal))
        );
    }

    /// <summary>
    /// Job operations and their serialization are shared with other protocols, so they must not depend on HTTP.
    /// </summary>
    [Fact]
    public void OnlyThreeFoldersOfTheServerNameHttpTypes() =>
        Assert.DoesNotContain(
            Repository
                .CSharpFiles("src/RaftQueue.Server")
                .Where(file => File.ReadAllText(file).Contains("using Microsoft.AspNetCore", StringComparison.Ordinal)),
            file => Repository.Relative(file).Split(Path.DirectorySeparatorChar)[2] is not ("Http" or "Endpoints" or "Hosting")
        );

    [Fact]
    public void JobsAndConsensusDoNotSeeEachOther()
    {
        Assert.DoesNotContain("RaftQueue.Consensus", ProjectGraph.Reachable("RaftQueue.Jobs"));
        Assert.DoesNotContain("RaftQueue.Jobs", ProjectGraph.Reachable("RaftQueue.Consensus"));
    }

    /// <summary>Hangfire is licensed under the LGPL, so no other package or program may depend on it.</summary>
    [Fact]
    public void OnlyTheHangfirePackageRestoresHangfire() =>
        Assert.Equal(
            ["RaftQueue.Hangfire"],
            Repository.Projects.Where(project =>
                File.ReadAllText(Path.Combine(Repository.Source, project, "packages.lock.json"))
                    .Contains("\"Hangfire.", StringComparison.Ordinal)
            )
        );

    [Fact]
    public void PureProjectsBanAmbientCalls()
    {
        foreach (string projectName in BannedCallTests.PureProjects)
        {
            Assert.Equal("true", Load(projectName).Descendants("BanAmbientWorld").Single().Value);
        }
    }

    /// <summary>
    /// Restore fails with NU1605 if an application references an older patch version than one of our libraries does, as project
    /// templates do.
    /// </summary>
    [Fact]
    public void ClientLibrariesRequireNoPatchVersionOfAPackage()
    {
        Dictionary<string, string> versions = XDocument
            .Load(Path.Combine(Repository.Root, "Directory.Packages.props"))
            .Descendants("PackageVersion")
            .ToDictionary(
                package => package.Attribute("Include")!.Value,
                package => package.Attribute("Version")!.Value,
                StringComparer.Ordinal
            );
        string[] packages =
        [
            .. AllowedPackages["RaftQueue.Extensions.Hosting"]
                .Where(name => name.StartsWith("Microsoft.", StringComparison.Ordinal)),
            .. AllowedPackages["RaftQueue.Outbox.EntityFrameworkCore"],
            "Microsoft.AspNetCore.TestHost",
        ];
        Assert.All(packages, package => Assert.EndsWith(".0.0", versions[package], StringComparison.Ordinal));
    }

    private static XDocument Load(string projectName) =>
        XDocument.Load(Path.Combine(Repository.Source, projectName, projectName + ".csproj"));

    private static IReadOnlyList<string> AssemblyReferences(string projectName)
    {
        using FileStream file = File.OpenRead(Repository.AssemblyOf(projectName));
        using var image = new PEReader(file);
        MetadataReader metadata = image.GetMetadataReader();
        return [.. metadata.AssemblyReferences.Select(handle => metadata.GetString(metadata.GetAssemblyReference(handle).Name))];
    }
}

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
        ["RaftQueue"] = ["Microsoft.Extensions.DependencyInjection.Abstractions", "Microsoft.Extensions.Logging.Abstractions", "MySqlConnector", "Npgsql", "Spectre.Console", "System.CommandLine"],
        ["RaftQueue.Extensions.Hosting"] = ["Microsoft.Extensions.Diagnostics.HealthChecks", "Microsoft.Extensions.Hosting"],
        ["RaftQueue.Import"] = ["StackExchange.Redis"],
        ["RaftQueue.JobService"] = ["Microsoft.Extensions.Caching.Memory"],
        ["RaftQueue.Kafka"] = ["Confluent.Kafka", "System.CommandLine"],
        ["RaftQueue.Outbox.EntityFrameworkCore"] = ["Microsoft.EntityFrameworkCore.Relational"],
        ["RaftQueue.Runtime"] = ["Cronos"],
        ["RaftQueue.Server"] = ["OpenTelemetry.Exporter.OpenTelemetryProtocol", "OpenTelemetry.Exporter.Prometheus.AspNetCore"],
        ["RaftQueue.Transport"] = ["MessagePack"],
    };

    public static TheoryData<string> Rooms()
    {
        var rooms = new TheoryData<string>();
        foreach (string room in Arrows.Direct.Keys) rooms.Add(room);
        return rooms;
    }

    [Fact]
    public void EveryRoomIsInThePlan() =>
        Assert.Equal(Arrows.Direct.Keys.Order(StringComparer.Ordinal).ToList(), Repository.Rooms.ToList());

    [Theory]
    [MemberData(nameof(Rooms))]
    public void ProjectFileNamesExactlyItsArrows(string room)
    {
        XDocument project = Load(room);
        IEnumerable<string> named = project.Descendants("ProjectReference")
            .Select(reference => Path.GetFileNameWithoutExtension(reference.Attribute("Include")!.Value.Replace('\\', '/')));
        Assert.Equal(Arrows.Direct[room].Order(StringComparer.Ordinal), named.Order(StringComparer.Ordinal));
    }

    [Theory]
    [MemberData(nameof(Rooms))]
    public void ProjectFileUsesOnlyAllowedPackages(string room)
    {
        IEnumerable<string> packages = Load(room).Descendants("PackageReference").Select(reference => reference.Attribute("Include")!.Value);
        Assert.Empty(packages.Except(AllowedPackages.GetValueOrDefault(room, []), StringComparer.Ordinal));
    }

    [Theory]
    [MemberData(nameof(Rooms))]
    public void AssemblySeesOnlyWhatTheArrowsReach(string room)
    {
        IReadOnlyList<string> references = AssemblyReferences(room);
        Assert.Contains("System.Runtime", references, StringComparer.Ordinal);
        HashSet<string> reachable = Arrows.Reachable(room);
        IEnumerable<string> ours = references.Where(name => name.StartsWith("RaftQueue", StringComparison.OrdinalIgnoreCase));
        Assert.DoesNotContain(ours, name => !reachable.Contains(name));
    }

    [Theory]
    [MemberData(nameof(Rooms))]
    public void OnlyTheServerAndTheCommandMayTouchAspNetCore(string room)
    {
        if (room is "RaftQueue.Server" or "RaftQueue") return;
        bool mayUseExtensions = room is "RaftQueue.Extensions.Hosting" or "RaftQueue.Testing" or "RaftQueue.Outbox" or "RaftQueue.JobService" or "RaftQueue.Faktory";
        Assert.DoesNotContain(
            AssemblyReferences(room),
            name => name.StartsWith("Microsoft.AspNetCore", StringComparison.Ordinal)
                || (!mayUseExtensions && name.StartsWith("Microsoft.Extensions", StringComparison.Ordinal)));
    }

    /// <summary>
    /// Job operations and their serialization are shared with other protocols, so they must not depend on HTTP.
    /// </summary>
    [Fact]
    public void OnlyThreeFoldersOfTheServerNameHttpTypes() =>
        Assert.DoesNotContain(
            Repository.CSharpFiles("src/RaftQueue.Server").Where(file => File.ReadAllText(file).Contains("using Microsoft.AspNetCore", StringComparison.Ordinal)),
            file => Repository.Relative(file).Split(Path.DirectorySeparatorChar)[2] is not ("Http" or "Endpoints" or "Hosting"));

    [Fact]
    public void JobsAndConsensusDoNotSeeEachOther()
    {
        Assert.DoesNotContain("RaftQueue.Consensus", Arrows.Reachable("RaftQueue.Jobs"));
        Assert.DoesNotContain("RaftQueue.Jobs", Arrows.Reachable("RaftQueue.Consensus"));
    }

    [Fact]
    public void RoomsThatMustBePureBanTheAmbientWorld()
    {
        foreach (string room in BannedCallTests.PureRooms)
        {
            Assert.Equal("true", Load(room).Descendants("BanAmbientWorld").Single().Value);
        }
    }

    /// <summary>
    /// Restore fails with NU1605 if an application references an older patch version than one of our libraries does, as project
    /// templates do.
    /// </summary>
    [Fact]
    public void LibrariesForProgramsNeedNoPatchOfAPackage()
    {
        Dictionary<string, string> versions = XDocument.Load(Path.Combine(Repository.Root, "Directory.Packages.props")).Descendants("PackageVersion")
            .ToDictionary(package => package.Attribute("Include")!.Value, package => package.Attribute("Version")!.Value, StringComparer.Ordinal);
        string[] packages = [.. AllowedPackages["RaftQueue.Extensions.Hosting"], .. AllowedPackages["RaftQueue.Outbox.EntityFrameworkCore"]];
        Assert.All(packages, package => Assert.EndsWith(".0.0", versions[package], StringComparison.Ordinal));
    }

    private static XDocument Load(string room) => XDocument.Load(Path.Combine(Repository.Source, room, room + ".csproj"));

    private static IReadOnlyList<string> AssemblyReferences(string room)
    {
        using FileStream file = File.OpenRead(Repository.AssemblyOf(room));
        using var image = new PEReader(file);
        MetadataReader metadata = image.GetMetadataReader();
        return [.. metadata.AssemblyReferences.Select(handle => metadata.GetString(metadata.GetAssemblyReference(handle).Name))];
    }
}

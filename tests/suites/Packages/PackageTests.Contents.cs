using System.IO.Compression;
using System.Xml.Linq;

namespace RaftQueue.Suites.Packages;

public sealed partial class PackageTests
{
    private static readonly string[] NuGetPackages =
    [
        "RaftQueue",
        "RaftQueue.AspNetCore",
        "RaftQueue.Client",
        "RaftQueue.Embedded",
        "RaftQueue.Extensions.Hosting",
        "RaftQueue.Hangfire",
        "RaftQueue.Kafka",
        "RaftQueue.Outbox",
        "RaftQueue.Outbox.EntityFrameworkCore",
        "RaftQueue.Testing",
    ];

    [Fact]
    public void EveryNuGetPackageHasItsMetadata() =>
        Assert.All(NuGetPackages, package =>
            Assert.All(["description", "tags", "license", "readme", "copyright", "authors"], name =>
                Assert.NotEmpty(Assert.Single(Metadata(package, name)).Value)
            )
        );

    [Fact]
    public void ALibraryRequiresTheExactVersionOfTheLibrariesThatItUses()
    {
        (string Id, string Version)[] dependencies =
        [
            .. NuGetPackages.SelectMany(Dependencies).Where(found => found.Id.StartsWith("RaftQueue", StringComparison.Ordinal)),
        ];
        Assert.NotEmpty(dependencies);
        Assert.All(dependencies, found => Assert.Contains(found.Id, NuGetPackages));
        Assert.All(dependencies, found => Assert.Equal($"[{Home.Version}]", found.Version));
    }

    [Fact]
    public void TheHangfireLibraryRequiresAPatchedNewtonsoftJson() =>
        Assert.Matches(@"^13\.", Dependencies("RaftQueue.Hangfire").Single(found => found.Id == "Newtonsoft.Json").Version);

    // Hangfire is licensed under the LGPL.
    [Fact]
    public void NoPackageContainsHangfire() => Assert.All(NuGetPackages, package =>
        {
            using ZipArchive archive = Open(package);
            Assert.DoesNotContain(archive.Entries, entry => entry.Name.StartsWith("Hangfire.", StringComparison.Ordinal));
        });

    [Theory]
    [InlineData("RaftQueue", "Npgsql")]
    [InlineData("RaftQueue", "Preact")]
    [InlineData("RaftQueue.Kafka", "librdkafka")]
    public void AToolHasTheLicenseAndTheNotices(string package, string component)
    {
        Assert.Equal(ReadSource("LICENSE"), Read(package, "LICENSE"));
        Assert.Contains(component, Read(package, "THIRD-PARTY-NOTICES.txt"), StringComparison.Ordinal);
    }

    private IEnumerable<(string Id, string Version)> Dependencies(string package) =>
        Metadata(package, "dependency").Select(found => (found.Attribute("id")!.Value, found.Attribute("version")!.Value));

    private IEnumerable<XElement> Metadata(string package, string name) =>
        XDocument.Parse(Read(package, $"{package}.nuspec")).Descendants().Where(element => element.Name.LocalName == name);

    private string Read(string package, string file)
    {
        using ZipArchive archive = Open(package);
        using var reader = new StreamReader(Assert.Single(archive.Entries, entry => entry.FullName == file).Open());
        return reader.ReadToEnd();
    }

    private ZipArchive Open(string package) => ZipFile.OpenRead(Path.Combine(home.Packages, $"{package}.{Home.Version}.nupkg"));
}

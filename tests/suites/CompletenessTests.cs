using System.Reflection;

namespace RaftQueue.Suites;

/// <summary>Finds tests that CI would not run.</summary>
public sealed class CompletenessTests
{
    [Theory]
    [InlineData("tests")]
    [InlineData("jepsen-style-tests")]
    public void EveryTestProjectIsInTheSolution(string folder) =>
        Assert.All(
            Directory
                .GetDirectories(Path.Combine(Sandbox.Root, folder), "*.Tests")
                .SelectMany(path => Directory.GetFiles(path, "*.csproj")),
            project => Assert.Contains(Path.GetFileName(project), Sandbox.ReadSource("RaftQueue.sln"), StringComparison.Ordinal)
        );

    [Fact]
    public void EverySuiteTestHasATier() =>
        Assert.Empty(
            from type in typeof(SuiteTest).Assembly.GetTypes()
            where type.IsSubclassOf(typeof(SuiteTest)) && !type.IsAbstract && !type.IsDefined(typeof(SuiteAttribute))
            from method in type.GetMethods()
            where method.IsDefined(typeof(FactAttribute)) && !method.IsDefined(typeof(SuiteAttribute))
            select method.Name
        );

    [Theory]
    [InlineData("tests/integration")]
    [InlineData("jepsen-style-tests")]
    [InlineData("jepsen-style-tests/faults")]
    public void EveryScriptBelongsToASuite(string folder)
    {
        string suites = string.Concat(
            Directory.GetFiles(Path.Combine(Sandbox.Root, "tests/suites/Scripts")).Select(File.ReadAllText)
        );
        Assert.All(
            Directory.GetDirectories(Path.Combine(Sandbox.Root, folder)).Where(path => File.Exists(Path.Combine(path, "run.sh"))),
            path => Assert.Contains($"{folder}/{Path.GetFileName(path)}/run.sh", suites, StringComparison.Ordinal)
        );
    }
}

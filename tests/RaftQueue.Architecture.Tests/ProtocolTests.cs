using Microsoft.CodeAnalysis.CSharp;
using Microsoft.CodeAnalysis.CSharp.Syntax;

namespace RaftQueue.Architecture.Tests;

/// <summary>
/// Checks that protocol code only parses and formats, so that every request for jobs passes through <c>JobService</c> with its
/// caller.
/// </summary>
public sealed class ProtocolTests
{
    /// <summary>The folders of the server that run and administer the node. All its other code is protocol code.</summary>
    private static readonly string[] HostFolders = ["Hosting", "Observability"];

    private static readonly HashSet<string> BannedNames =
    [
        .. Repository
            .CSharpFiles("src/RaftQueue.Jobs")
            .Select(file => Path.GetFileNameWithoutExtension(file))
            .Where(name => name.EndsWith("Command", StringComparison.Ordinal)),
        "CommandType",
        "CommandEnvelope",
        "CommandResultReader",
        "Node",
    ];

    [Theory]
    [InlineData("RaftQueue.Sqs")]
    [InlineData("RaftQueue.Faktory")]
    [InlineData("RaftQueue.Server")]
    [Trait("Category", "Long")]
    public void ProtocolCodeNamesNoCommandAndNoNode(string project)
    {
        string[] files = [.. Repository.CSharpFiles($"src/{project}").Where(file => !IsHostCode(file))];
        Assert.NotEmpty(files);
        Assert.Empty(
            files.SelectMany(file =>
                FindBannedNames(File.ReadAllText(file)).Select(name => $"{Repository.Relative(file)}: {name}")
            )
        );
    }

    [Fact]
    public void EveryPublicServiceMethodTakesOrIdentifiesTheCaller()
    {
        // A service is a public class that is constructed from the node.
        MethodDeclarationSyntax[] methods =
        [
            .. from file in Repository.CSharpFiles("src/RaftQueue.JobService")
            from type in CSharpSyntaxTree
                .ParseText(File.ReadAllText(file))
                .GetRoot()
                .DescendantNodes()
                .OfType<ClassDeclarationSyntax>()
            where Has(type, "public") && type.ParameterList?.Parameters.Any(one => $"{one.Type}" == "Node") == true
            from method in type.Members.OfType<MethodDeclarationSyntax>()
            where Has(method, "public") && !Has(method, "static") && method.Identifier.Text != nameof(IDisposable.Dispose)
            select method,
        ];
        Assert.NotEmpty(methods);
        Assert.Equal(
            [
                "AccessService.FindBySecret",
                "AccessService.FindBySession",
                "AccessService.FindByFaktory",
                "AccessService.TryCatchUpAsync",
                "AccessService.TryCatchUpOnceAsync",
            ],
            from method in methods
            where $"{method.ParameterList.Parameters.FirstOrDefault()?.Type}" != "Caller"
            select $"{((ClassDeclarationSyntax)method.Parent!).Identifier}.{method.Identifier}"
        );
    }

    [Theory]
    [InlineData("EnqueueCommand.WriteStart(writer);", "EnqueueCommand")]
    [InlineData("using Tokens = RaftQueue.Jobs.Commands.LeaseVerbCommand;", "LeaseVerbCommand")]
    [InlineData("await context.Server.Node.SubmitAsync(shard, type, body);", "Node")]
    [InlineData("class Cluster(Node node);", "Node")]
    public void TheScanDetectsABannedName(string code, string name) => Assert.Equal([name], FindBannedNames(code));

    private static IEnumerable<string> FindBannedNames(string code) =>
        CSharpSyntaxTree
            .ParseText(code)
            .GetRoot()
            .DescendantNodes()
            .OfType<IdentifierNameSyntax>()
            .Select(name => name.Identifier.ValueText)
            .Where(BannedNames.Contains)
            .Distinct(StringComparer.Ordinal);

    private static bool IsHostCode(string file) =>
        Repository.Relative(file).Split(Path.DirectorySeparatorChar) is ["src", "RaftQueue.Server", string folder, ..]
        && HostFolders.Contains(folder, StringComparer.Ordinal);

    private static bool Has(MemberDeclarationSyntax member, string modifier) => member.Modifiers.Any(one => one.Text == modifier);
}

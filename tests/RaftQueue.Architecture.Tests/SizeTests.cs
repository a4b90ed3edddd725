using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;
using Microsoft.CodeAnalysis.CSharp.Syntax;

namespace RaftQueue.Architecture.Tests;

/// <summary>Checks that files, methods and lines stay short enough to read easily.</summary>
public sealed class SizeTests
{
    private const int MaxFileLines = 600;
    private const int MaxMethodLines = 70;
    private const int MaxLineLength = 130;
    private static readonly string[] SourceDirectories = ["src", "tests", "jepsen-style-tests"];

    /// <summary>The partial types that already exceeded the limit for a file. They may shrink, but not grow.</summary>
    private static readonly Dictionary<string, int> LargeTypes = new(StringComparer.Ordinal)
    {
        ["RaftQueue.Checkers.Model.JobModel"] = 4825,
        ["RaftQueue.Checkers.Tests.CheckerTests"] = 731,
        ["RaftQueue.Client.Administration.RaftQueueAdministrationClient"] = 656,
        ["RaftQueue.Client.RaftQueueClient"] = 1000,
        ["RaftQueue.Consensus.RaftNode"] = 726,
        ["RaftQueue.Jobs.Enqueues"] = 644,
        ["RaftQueue.Jobs.JobStore"] = 1436,
        ["RaftQueue.Jobs.LimitUses"] = 699,
        ["RaftQueue.Jobs.Structures.OrderedTree"] = 653,
        ["RaftQueue.Pages.CheckpointFile"] = 1006,
        ["RaftQueue.Pages.PageStore"] = 1301,
        ["RaftQueue.Pages.SlotFile"] = 723,
        ["RaftQueue.Simulation.ClientRequests"] = 1535,
        ["RaftQueue.Simulation.SeedEnd"] = 825,
        ["RaftQueue.Simulation.SeedRun"] = 627,
    };

    [Fact]
    public void FilesAreShort() =>
        Assert.Empty(
            Repository
                .CSharpFiles(SourceDirectories)
                .Select(file => (File: Repository.Relative(file), Lines: File.ReadLines(file).Count()))
                .Where(found => found.Lines > MaxFileLines)
                .Select(found => $"{found.File}: {found.Lines} lines")
        );

    [Fact]
    public void ThePartsOfATypeAreShortTogether() =>
        Assert.Empty(
            from file in Repository.CSharpFiles("src", "jepsen-style-tests")
            let text = File.ReadAllText(file)
            where text.Contains(" partial ", StringComparison.Ordinal)
            from space in CodeText.Parse(text).Members.OfType<BaseNamespaceDeclarationSyntax>()
            from type in space.Members.OfType<TypeDeclarationSyntax>()
            group type.ToString().AsSpan().Count('\n') + 1 by $"{space.Name}.{type.Identifier}" into parts
            where parts.Sum() > LargeTypes.GetValueOrDefault(parts.Key, MaxFileLines)
            select $"{parts.Key}: {parts.Sum()} lines"
        );

    [Fact]
    [Trait("Category", "Long")]
    public void MethodsAreShort() =>
        Assert.Empty(
            Repository
                .CSharpFiles(SourceDirectories)
                .SelectMany(file =>
                    CodeText
                        .Parse(File.ReadAllText(file))
                        .DescendantNodes(node => node is not BaseMethodDeclarationSyntax)
                        .OfType<BaseMethodDeclarationSyntax>()
                        .Where(SpansTooManyLines)
                        .Select(method => (File: Repository.Relative(file), Method: method))
                )
                .Select(found =>
                    (
                        found.File,
                        Line: found.Method.GetLocation().GetLineSpan().StartLinePosition.Line + 1,
                        Lines: CodeText.LinesOf(found.Method)
                    )
                )
                .Where(found => found.Lines > MaxMethodLines)
                .Select(found => $"{found.File}:{found.Line}: {found.Lines} lines")
        );

    /// <summary>Outside src, a line may be longer if it holds a raw string literal, because those contain test data.</summary>
    [Fact]
    public void LinesAreShort()
    {
        Assert.Empty(Repository.CSharpFiles("src").SelectMany(file => LongLines(file, exemptRawStrings: false)));
        Assert.Empty(
            Repository.CSharpFiles("tests", "jepsen-style-tests").SelectMany(file => LongLines(file, exemptRawStrings: true))
        );
    }

    [Fact]
    public void AFileHoldsOnePublicType() =>
        Assert.Empty(
            Repository
                .CSharpFiles("src")
                .Select(file => (File: Repository.Relative(file), Types: PublicTypes(file)))
                .Where(found => found.Types.Count > 1)
                .Select(found => $"{found.File}: {string.Join(", ", found.Types)}")
        );

    private static IEnumerable<string> LongLines(string file, bool exemptRawStrings)
    {
        CompilationUnitSyntax root = CodeText.Parse(File.ReadAllText(file));
        return root
            .SyntaxTree.GetText()
            .Lines.Where(line => line.Span.Length > MaxLineLength)
            .Where(line => !exemptRawStrings || !root.DescendantNodes(line.Span).Any(IsRawString))
            .Select(line => $"{Repository.Relative(file)}:{line.LineNumber + 1}: {line.Span.Length} columns");
    }

    private static bool IsRawString(SyntaxNode node) =>
        node is LiteralExpressionSyntax or InterpolatedStringExpressionSyntax
        && node.GetFirstToken().Text.TrimStart('$').StartsWith("\"\"\"", StringComparison.Ordinal);

    private static List<string> PublicTypes(string file) =>
        [
            .. CodeText
                .Parse(File.ReadAllText(file))
                .DescendantNodes(node => node is not TypeDeclarationSyntax)
                .OfType<MemberDeclarationSyntax>()
                .Where(member =>
                    member is BaseTypeDeclarationSyntax or DelegateDeclarationSyntax
                    && member.Modifiers.Any(SyntaxKind.PublicKeyword)
                )
                .Select(member =>
                    member is BaseTypeDeclarationSyntax type
                        ? type.Identifier.Text
                        : ((DelegateDeclarationSyntax)member).Identifier.Text
                ),
        ];

    /// <summary>A cheap filter that also counts blank lines and comments.</summary>
    private static bool SpansTooManyLines(SyntaxNode method)
    {
        FileLinePositionSpan span = method.GetLocation().GetLineSpan();
        return span.EndLinePosition.Line - span.StartLinePosition.Line >= MaxMethodLines;
    }
}

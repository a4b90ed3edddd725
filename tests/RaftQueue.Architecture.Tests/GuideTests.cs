using System.Text;
using System.Text.RegularExpressions;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;
using Microsoft.CodeAnalysis.CSharp.Syntax;

namespace RaftQueue.Architecture.Tests;

/// <summary>Checks that the C# examples in the guides compile.</summary>
public sealed class GuideTests
{
    /// <summary>Stubs for the rest of a reader's program: the types and packages that the guides only mention.</summary>
    private const string Program = """
        using System.Data.Common; using System.Security.Claims; using System.Text.Json; using Microsoft.AspNetCore.Http;
        using Microsoft.EntityFrameworkCore; using Microsoft.Extensions.DependencyInjection; using Microsoft.Extensions.Hosting; using Npgsql;
        using RaftQueue.Client; using RaftQueue.Client.Administration; using RaftQueue.Client.Models; using RaftQueue.Outbox;
        using Microsoft.Extensions.Logging.Abstractions; using System.Text.Json.Serialization;
        using RaftQueue.Testing; using Xunit;

        record Welcome(string To); record Parcel(int Order); record Order(int Id);
        public record Export(int Customer); public record ExportResult(string File);
        public class ShopContext : DbContext;
        class FakeTimeProvider : TimeProvider { public void Advance(TimeSpan delta) { } }

        // What the source generator adds to a serializer context.
        partial class AppJson() : JsonSerializerContext(null)
        {
            public override System.Text.Json.Serialization.Metadata.JsonTypeInfo? GetTypeInfo(Type type) => null;
            protected override JsonSerializerOptions? GeneratedSerializerOptions => null;
        }
        """;

    private const string ImplicitUsings = """
        global using System; global using System.Collections.Generic; global using System.Linq;
        global using System.IO; global using System.Threading; global using System.Threading.Tasks;
        """;

    private const string Parameters = """
        IHostApplicationBuilder builder, RaftQueueClient client, JobContext context, string id, string[] files, DbDataSource database,
        JobOutbox outbox, string connectionString, DbConnection connection, DbTransaction transaction, DbContext db, Order order,
        RaftQueueAdministrationClient administration, string signupId
        """;

    [Theory]
    [InlineData("csharp.md")]
    [InlineData("outbox.md")]
    [Trait("Category", "Long")]
    public void TheCodeOfAGuideCompiles(string guide)
    {
        // This section has its own types. CommonTasksTests compiles and runs its code.
        string text = Regex.Replace(
            string.Join('\n', Pages(guide).Select(File.ReadAllText)),
            @"(?s)\n## Common tasks\n.*?(?=\n## )",
            ""
        );
        MatchCollection examples = Examples(text);
        Assert.NotEmpty(examples);

        // tests/integration/examples compiles and runs the labeled blocks.
        List<string> blocks =
        [
            .. examples.Where(example => !example.Groups["label"].Success).Select(example => example.Groups["code"].Value),
        ];
        var source = new StringBuilder(Program).AppendLine();
        List<SyntaxTree> programs = [];
        for (int number = 0; number < blocks.Count; number++)
        {
            // A block with its own using directives is a whole program, whose types the other blocks can use.
            if (CodeText.Parse(blocks[number]).Usings.Count > 0)
            {
                programs.Add(CSharpSyntaxTree.ParseText(blocks[number]));
                continue;
            }

            bool isTypes = CodeText.Parse(blocks[number]).Members.All(member => member is TypeDeclarationSyntax);
            string method = $"async Task RunAsync({Parameters}) {{\n{blocks[number]}\nawait Task.Yield(); }}";
            source.AppendLine(isTypes ? blocks[number] : $"class Block{number} {{ {method} }}");
        }

        string[] assemblies = ((string)AppContext.GetData("TRUSTED_PLATFORM_ASSEMBLIES")!).Split(Path.PathSeparator);
        CSharpCompilation compilation = CSharpCompilation.Create(
            "guide",
            [CSharpSyntaxTree.ParseText(ImplicitUsings), CSharpSyntaxTree.ParseText(source.ToString()), .. programs],
            assemblies.Select(assembly => MetadataReference.CreateFromFile(assembly)),
            new CSharpCompilationOptions(
                programs.Count > 0 ? OutputKind.ConsoleApplication : OutputKind.DynamicallyLinkedLibrary,
                nullableContextOptions: NullableContextOptions.Enable
            )
        );
        string[] errors = [.. compilation.GetDiagnostics().Where(each => each.Severity == DiagnosticSeverity.Error).Select(Text)];
        Assert.True(errors.Length == 0, string.Join('\n', errors));
    }

    private static string Text(Diagnostic error) =>
        $"{error.GetMessage()} {error.Location.SourceTree?.GetText().Lines[error.Location.GetLineSpan().StartLinePosition.Line]}";

    /// <summary>Returns a guide's entry page and its subpages, whose examples share types.</summary>
    private static IEnumerable<string> Pages(string guide)
    {
        string entry = Path.Combine(Repository.Root, "docs", "guides", guide);
        string folder = Path.ChangeExtension(entry, null);
        return Directory.Exists(folder) ? [entry, .. Directory.GetFiles(folder, "*.md")] : [entry];
    }

    /// <summary>Finds the fenced C# code blocks, with the language label that precedes some of them.</summary>
    private static MatchCollection Examples(string text) =>
        Regex.Matches(text, @"(?<label>\*\*C#\*\*\n\n)?```csharp\n(?<code>.*?)```", RegexOptions.Singleline);
}

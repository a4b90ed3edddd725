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

        record Welcome(string To); class WelcomeHandler : Handler<Welcome>;
        record Invoice(decimal Amount); class InvoiceHandler : Handler<Invoice>;
        record Reminder(int Customer); class ReminderHandler : Handler<Reminder>;
        public record Export(int Customer); public record ExportResult(string File);
        abstract class Handler<T> : IJobHandler<T>
        {
            public Task HandleAsync(T job, JobContext context, CancellationToken cancel) => Task.CompletedTask;
        }

        class FakeTimeProvider : TimeProvider { public void Advance(TimeSpan delta) { } }

        public record Payment(int Order, decimal Amount, string PaymentId) { public int Id => Order; public int Customer => Order; }
        public record Parcel(int Order); public record Receipt(int Customer);
        public record Scene(string File); public record Converted(string File);
        public record Film(string Name) { public Task JoinAsync(IReadOnlyList<Converted?> scenes, CancellationToken cancel) => Task.CompletedTask; }
        public interface IBank { Task<string> PayAsync(decimal amount, string idempotencyKey, CancellationToken cancel); }
        public class Order { public int Id; public long Fence; public string? Receipt; }
        public class ShopContext : DbContext { public IQueryable<Order> Orders => throw new NotSupportedException(); }
        public class Setters<T> { public Setters<T> SetProperty<TValue>(Func<T, TValue> property, TValue value) => this; }

        // What the source generator adds to a serializer context.
        partial class AppJson() : JsonSerializerContext(null)
        {
            public static AppJson Default => new();
            public System.Text.Json.Serialization.Metadata.JsonTypeInfo<int> Int32 => null!;
            public override System.Text.Json.Serialization.Metadata.JsonTypeInfo? GetTypeInfo(Type type) => null;
            protected override JsonSerializerOptions? GeneratedSerializerOptions => null;
        }

        public class Telemetry
        {
            public Telemetry WithTracing(Action<Telemetry> traces) => this;
            public Telemetry WithMetrics(Action<Telemetry> metrics) => this;
            public void AddSource(string name) { }
            public void AddMeter(string name) { }
        }

        static class Packages
        {
            public static Telemetry AddOpenTelemetry(this IServiceCollection services) => new();
            public static Task ExecuteUpdateAsync<T>(this IQueryable<T> rows, Action<Setters<T>> set, CancellationToken cancel) => Task.CompletedTask;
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
        MatchCollection examples = Examples(string.Join('\n', Pages(guide).Select(File.ReadAllText)));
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
            bool isMethod = blocks[number].StartsWith("public async Task", StringComparison.Ordinal);
            string method = isMethod
                ? $"IBank bank = null!;\n{blocks[number]}"
                : $"async Task RunAsync({Parameters}) {{\n{blocks[number]}\nawait Task.Yield(); }}";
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

    /// <summary>Returns a guide's entry page, its subpages and its reference page, whose examples share types.</summary>
    private static IEnumerable<string> Pages(string guide)
    {
        string entry = Path.Combine(Repository.Root, "docs", "guides", guide);
        string folder = Path.ChangeExtension(entry, null);
        string reference = Path.Combine(Repository.Root, "docs", "reference", guide);
        string[] subpages = Directory.Exists(folder) ? Directory.GetFiles(folder, "*.md") : [];
        // This page has its own types. CommonTasksTests compiles and runs its code.
        subpages = Array.FindAll(subpages, page => Path.GetFileName(page) != "common-tasks.md");
        return File.Exists(reference) ? [entry, .. subpages, reference] : [entry, .. subpages];
    }

    /// <summary>Finds the fenced C# code blocks, with the language label that precedes some of them.</summary>
    private static MatchCollection Examples(string text) =>
        Regex.Matches(text, @"(?<label>\*\*C#\*\*\n\n)?```csharp\n(?<code>.*?)```", RegexOptions.Singleline);
}

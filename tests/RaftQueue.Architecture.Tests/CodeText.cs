using System.Collections.Concurrent;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;
using Microsoft.CodeAnalysis.CSharp.Syntax;
using Microsoft.CodeAnalysis.Text;

namespace RaftQueue.Architecture.Tests;

/// <summary>
/// Parses source files as the compiler does, including the conditional code for mutants (deliberate bugs that the tests must
/// catch).
/// </summary>
internal static class CodeText
{
    private static readonly CSharpParseOptions Options = new(LanguageVersion.Preview, preprocessorSymbols: ["MUTANTS"]);

    // Several tests read every file of the repository, at the same time and in the same order.
    private static readonly ConcurrentDictionary<string, Lazy<CompilationUnitSyntax>> Parsed = new();
    private static readonly ConcurrentDictionary<string, string> Blanked = new();

    public static CompilationUnitSyntax Parse(string source) =>
        Parsed
            .GetOrAdd(source, static text => new(() => CSharpSyntaxTree.ParseText(text, Options).GetCompilationUnitRoot()))
            .Value;

    /// <summary>Replaces comments and string contents with spaces, so that all other code keeps its position.</summary>
    public static string WithoutComments(string source) => Blanked.GetOrAdd(source, BlankCommentsAndStrings);

    private static string BlankCommentsAndStrings(string source)
    {
        CompilationUnitSyntax root = Parse(source);
        char[] code = source.ToCharArray();
        foreach (SyntaxTrivia trivia in root.DescendantTrivia())
        {
            if (trivia.Kind() is not (SyntaxKind.WhitespaceTrivia or SyntaxKind.EndOfLineTrivia) && !trivia.IsDirective)
                Blank(trivia.FullSpan);
        }

        foreach (SyntaxToken token in root.DescendantTokens())
        {
            if (
                token.Kind()
                is SyntaxKind.StringLiteralToken
                    or SyntaxKind.SingleLineRawStringLiteralToken
                    or SyntaxKind.MultiLineRawStringLiteralToken
                    or SyntaxKind.Utf8StringLiteralToken
                    or SyntaxKind.InterpolatedStringTextToken
            )
                Blank(token.Span);
        }

        return new string(code);

        void Blank(TextSpan span)
        {
            for (int i = span.Start; i < span.End; i++)
            {
                if (code[i] is not ('\r' or '\n'))
                    code[i] = ' ';
            }
        }
    }

    /// <summary>Returns the number of code lines in a declaration, excluding blank lines and comments.</summary>
    public static int LinesOf(SyntaxNode declaration) =>
        declaration
            .DescendantTokens()
            .Select(token => token.GetLocation().GetLineSpan().StartLinePosition.Line)
            .Distinct()
            .Count();
}

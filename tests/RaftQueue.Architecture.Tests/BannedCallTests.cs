using System.Text.RegularExpressions;

namespace RaftQueue.Architecture.Tests;

/// <summary>
/// Checks that the deterministic ("pure") projects do not access clocks, randomness or threads directly. An analyzer enforces
/// this at compile time; this scan also covers code where the analyzer is disabled or does not know the call.
/// </summary>
public sealed partial class BannedCallTests
{
    internal static readonly string[] PureProjects =
    [
        "RaftQueue.Consensus",
        "RaftQueue.Jobs",
        "RaftQueue.MessagePack",
        "RaftQueue.Pages",
        "RaftQueue.Runtime",
        "RaftQueue.Storage",
    ];

    [Fact]
    public void PureProjectsUseNoClockRandomnessOrThreads() => Assert.Empty(Find(PureProjects, AmbientCalls()));

    [Fact]
    public void PureProjectsDoNotSuppressTheAnalyzer() => Assert.Empty(Find(PureProjects, AnalyzerSuppression()));

    [Fact]
    public void ApplyUsesNoFloatingPoint() => Assert.Empty(Find(["RaftQueue.Jobs"], FloatingPoint()));

    [Fact]
    public void NothingInSourceUsesTheSyncCallsThatHideErrors() =>
        Assert.Empty(Find([.. Repository.Projects], HiddenSyncErrors()));

    /// <summary>An empty catch block is allowed only with an exception filter and a comment that gives the reason.</summary>
    [Fact]
    public void NothingInSourceSwallowsAnException() =>
        Assert.Empty(
            Find([.. Repository.Projects], EmptyCatch(), (code, text) =>
                !code.Contains("when", StringComparison.Ordinal) || !text.Contains("//", StringComparison.Ordinal)
            )
        );

    [Theory]
    [InlineData("var now = DateTime.UtcNow;")]
    [InlineData("long t = Environment.TickCount64;")]
    [InlineData("var watch = Stopwatch.StartNew();")]
    [InlineData("var id = Guid.NewGuid();")]
    [InlineData("_ = Task.Run(() => { });")]
    [InlineData("await Task.Delay(10);")]
    [InlineData("var timer = new System.Threading.Timer(callback);")]
    [InlineData("using var timer = new PeriodicTimer(period);")]
    [InlineData("new Thread(Run).Start();")]
    [InlineData("Thread.Sleep(1);")]
    [InlineData("int n = Random.Shared.Next();")]
    [InlineData("var r = new Random(1);")]
    [InlineData("source.CancelAfter(10);")]
    [InlineData("using var source = new CancellationTokenSource(patience);")]
    public void TheScanDetectsABannedCall(string code) => Assert.Matches(AmbientCalls(), CodeText.WithoutComments(code));

    [Theory]
    [InlineData("// DateTime.UtcNow would be wrong here")]
    [InlineData("throw new X(\"no Task.Run here\");")]
    [InlineData("/* new Random() */ int a = 1;")]
    [InlineData("var x = myDateTime.UtcNowish;")]
    [InlineData("var source = new CancellationTokenSource();")]
    [InlineData("IClock clock = given; long t = clock.MonotonicNanoseconds;")]
    public void TheScanReadsCodeOnly(string code) => Assert.DoesNotMatch(AmbientCalls(), CodeText.WithoutComments(code));

    [Theory]
    [InlineData("try { a(); } catch { }")]
    [InlineData("try { a(); } catch (IOException)\n{\n}")]
    [InlineData("try { a(); } catch (Exception e) when (e is X) { /* ignored */ }")]
    public void TheScanDetectsAnEmptyCatch(string code) => Assert.Matches(EmptyCatch(), CodeText.WithoutComments(code));

    private static List<string> Find(string[] projects, Regex banned, Func<string, string, bool>? isViolation = null)
    {
        var found = new List<string>();
        foreach (string file in Repository.CSharpFiles([.. projects.Select(project => Path.Combine("src", project))]))
        {
            string text = File.ReadAllText(file);
            string code = CodeText.WithoutComments(text);
            foreach (Match match in banned.Matches(code))
            {
                if (isViolation is not null && !isViolation(match.Value, text.Substring(match.Index, match.Length)))
                    continue;
                int line = 1 + code.AsSpan(0, match.Index).Count('\n');
                found.Add($"{Repository.Relative(file)}:{line}: {match.Value}");
            }
        }

        return found;
    }

    [GeneratedRegex(
        @"\bDateTime(Offset)?\.(UtcNow|Now|Today)\b|\bEnvironment\.TickCount|\bStopwatch\b|\bTimeProvider\.System\b"
            + @"|\bRandom\.Shared\b|\bnew\s+(System\.)?Random\b|\bRandomNumberGenerator\b"
            + @"|\bGuid\.(NewGuid|CreateVersion7)\b|\bHashCode\."
            + @"|\bTask\.(Run|Delay|Factory)\b|\bnew\s+(System\.)?(Threading\.|Timers\.)?(Timer|PeriodicTimer|Thread)\b"
            + @"|\bThreadPool\b|\bThread\.Sleep\b|\bParallel\.|\.CancelAfter\b|\.AsParallel\b"
            + @"|\bnew\s+(System\.Threading\.)?CancellationTokenSource\(\s*[^)\s]"
    )]
    private static partial Regex AmbientCalls();

    [GeneratedRegex(@"#pragma\s+warning\s+disable[^\n]*RS0030|SuppressMessage[^\n]*RS0030")]
    private static partial Regex AnalyzerSuppression();

    [GeneratedRegex(@"\b(double|float|decimal|Half|Math\.(Pow|Exp|Log|Sqrt|Round))\b")]
    private static partial Regex FloatingPoint();

    [GeneratedRegex(@"\bFlushToDisk\b|\bflushToDisk\s*:|\.Flush\(\s*true")]
    private static partial Regex HiddenSyncErrors();

    [GeneratedRegex(@"\bcatch\b\s*(\([^)]*\))?\s*(when\s*\((?>[^()]+|\((?<depth>)|\)(?<-depth>))*(?(depth)(?!))\))?\s*\{\s*\}")]
    private static partial Regex EmptyCatch();
}

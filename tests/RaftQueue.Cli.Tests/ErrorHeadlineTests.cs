using RaftQueue.JobService;

namespace RaftQueue.Cli.Tests;

/// <summary>Covers errors that workers report, and the standard error of the commands that <c>raftqueue work</c> runs.</summary>
public sealed class ErrorHeadlineTests
{
    [Theory]
    // Ruby: a Faktory worker, the quotes of Ruby 3.4 with a suggestion, and an uncaught exception.
    [InlineData("", "KeyError: no iban", "\n/app/pay.rb:7:in `fetch'\n/app/pay.rb:2:in `block in perform'")]
    [InlineData(
        "",
        "Pay::Declined: no funds",
        "\nDid you mean?  fund\n/app/pay.rb:7:in 'Hash#fetch'\n/app/pay.rb:2:in 'Pay#run'"
    )]
    [InlineData("paying\n", "pay.rb:7:in `pay': no iban (KeyError)", "\n\tfrom pay.rb:9:in `<main>'\n")]
    // Java
    [InlineData(
        "",
        "java.io.IOException: full",
        "\n\tat a.B.run(B.java:7)\nCaused by: a.C: quota\n\tat a.D.e(D.java:1)\n\t... 3 more"
    )]
    [InlineData("", "Exception in thread \"main\" a.Declined: no funds", "\n\tat a.B.main(B.java:7)")]
    // .NET
    [InlineData(
        "",
        "System.IO.IOException: full",
        "\r\n ---> Quota: 7\r\n   at A.B()\r\n   --- End of inner exception stack trace ---"
    )]
    [InlineData("", "Unhandled exception. Declined: no funds", "\n   at Program.Main()")]
    // Node.js
    [InlineData(
        "/app/a.js:1\nthrow e;\n^\n\n",
        "Error: no iban",
        "\nRequire stack:\n- /app/a.js\n    at pay (/app/a.js:1:7)\n\nNode.js v22"
    )]
    // Python: chained exceptions, a message of several lines, and a Faktory worker.
    [InlineData(
        "Traceback (most recent call last):\n  File \"a.py\", line 1\nKeyError: 1\n\nDuring handling:\n\n"
            + "Traceback (most recent call last):\n  File \"a.py\", line 3\n    pay()\n",
        "Declined: no funds",
        ""
    )]
    [InlineData(
        "paying\nTraceback (most recent call last):\n  File \"a.py\", line 3\n",
        "db.Error: duplicate key",
        "\nDETAIL: id=7"
    )]
    [InlineData("", "KeyError: 'iban'", "\n  File \"a.py\", line 3, in pay\n    order['iban']")]
    // Go: a panic, and a Faktory worker.
    [InlineData(
        "",
        "panic: nil map",
        "\n[signal SIGSEGV]\n\ngoroutine 1 [running]:\nmain.main()\n\t/app/main.go:7 +0x1d\nexit status 2"
    )]
    [InlineData("", "unknown: no iban", "\nin /app/pay.go:7 main.pay\nin /app/main.go:3 main.main")]
    // PHP
    [InlineData(
        "",
        "PHP Fatal error:  Uncaught Exception: no iban in /a.php:3",
        "\nStack trace:\n#0 /a.php(5): pay()\n#1 {main}\n  thrown in /a.php on line 3"
    )]
    [InlineData("", "no iban", "\n#0 /a.php(5): pay()\n#1 {main}")]
    // Rust
    [InlineData(
        "thread 'main' panicked at src/main.rs:2:5:\n",
        "no iban",
        "\nnote: run with `RUST_BACKTRACE=1` to display a backtrace"
    )]
    // Output without a stack trace
    [InlineData("connecting to\ndb.example.org:5432\n", "curl: (7) connection refused", "\n")]
    [InlineData("", "", "")]
    public void TheHeadlineIsTheErrorAndNotAStackFrame(string before, string headline, string after) =>
        Assert.Equal(headline, ErrorHeadline.Of(before + headline + after));
}

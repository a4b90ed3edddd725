using System.Text;
using System.Threading.Channels;
using CliWrap;

namespace RaftQueue.Sweep.Drivers;

/// <summary>A script that reads each workload as a line of JSON, and prints the number of items that it has handled.</summary>
internal sealed class ScriptDriver : IDriver
{
    private const string Scripts = "tests/benchmarks/sweep/Drivers";

    private static string? _typeScriptPackage;

    private readonly Channel<string> _requests = Channel.CreateUnbounded<string>();
    private readonly ChildProcess _process;

    private ScriptDriver(Site site, FormattableString command) => _process = site.Start(command, PipeSource.Create(SendAsync));

    public int ProcessId => _process.Id;

    public static ScriptDriver Python(Site site)
    {
        site.Require("python3-aiohttp");
        return new ScriptDriver(site, $"PYTHONPATH=clients/python/src /usr/bin/python3 -Bu {Scripts}/driver.py {site.Url}");
    }

    public static ScriptDriver TypeScript(Site site)
    {
        site.Require("node npm");
        _typeScriptPackage ??= BuildTypeScript(site);
        return new ScriptDriver(site, $"node {Scripts}/driver.mjs {site.Url} {_typeScriptPackage}");
    }

    public async Task<int> RunAsync(string workload, string queue, int count, string[] payloads)
    {
        int answered = _process.Output.Length;
        await _requests.Writer.WriteAsync($"[\"{workload}\",\"{queue}\",{count},{Api.List(payloads)}]\n");
        while (_process.Output.Length == answered)
        {
            // A process does not count as exited while its input is open.
            if (!Directory.Exists($"/proc/{ProcessId}"))
                Assert.Fail($"The script has exited.\n{_process}");
            await Task.Delay(5);
        }

        return int.Parse(_process.Output[^1]);
    }

    private static string BuildTypeScript(Site site)
    {
        string package = Path.Combine(Sandbox.Root, "out/benchmarks/sweep-typescript");
        site.Run($"tests/scripts/node-tools.sh");
        site.Run($"npm run build --prefix clients/typescript -- {package}");
        return package;
    }

    private async Task SendAsync(Stream input, CancellationToken cancellationToken)
    {
        await foreach (string request in _requests.Reader.ReadAllAsync(cancellationToken))
        {
            await input.WriteAsync(Encoding.UTF8.GetBytes(request), cancellationToken);
            await input.FlushAsync(cancellationToken);
        }
    }
}

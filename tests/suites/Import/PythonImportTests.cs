namespace RaftQueue.Suites.Import;

/// <summary>Uses Debian's version of a Python library, or the given packages of conda-forge.</summary>
public abstract class PythonImportTests : ImportTests, IClassFixture<Sandbox>
{
    private readonly string _source;
    private readonly Sandbox _shared;
    private readonly string[] _packages;

    protected PythonImportTests(ITestOutputHelper output, string source, Sandbox shared, string[] packages)
        : base(output, source) => (_source, _shared, _packages) = (source, shared, packages);

    protected string Programs => _packages is [] ? "/usr/bin" : _shared.Scratch.Path("python/bin");

    protected override void SetUp()
    {
        Require(_packages is [] ? $"python3-{_source}" : "micromamba");
        if (!Directory.Exists(Programs))
            Run(
                $"micromamba create -qyp {Path.GetDirectoryName(Programs)} -c conda-forge python=3.13 redis-py=7.4.0 {_packages}"
            );
        (Variables["PYTHONPATH"], Variables["PYTHONDONTWRITEBYTECODE"]) = (Folder, "1");
        base.SetUp();
    }

    protected override ChildProcess StartWriter(params string[] arguments) =>
        Start($"{Programs}/python3 {Folder}/{_source}_jobs.py {arguments}");
}

using System.Globalization;
using RaftQueue.Benchmarks;

// Measures the .NET client against a running cluster:
//   dotnet run -c Release --project tests/benchmarks/micro -- client http://127.0.0.1:8001,http://127.0.0.1:8002
// Measures the state of one shard on a real disk, without log and network:
//   dotnet run -c Release --project tests/benchmarks/micro -- state DIR JOBS BUDGET_MIB
//   dotnet run -c Release --project tests/benchmarks/micro -- freeze DIR PAGES BUDGET_MIB
//   dotnet run -c Release --project tests/benchmarks/micro -- purge DIR JOBS BUDGET_MIB
// Measures the bytes of pages per scheduled and per rescheduled job, in memory:
//   dotnet run -c Release --project tests/benchmarks/micro -- size [JOBS]
// Measures how long a test queue takes to start and to accept its first job:
//   dotnet run -c Release --project tests/benchmarks/micro -- test-queue
if (args is ["test-queue"])
{
    await TestQueueBenchmark.RunAsync().ConfigureAwait(false);
    return 0;
}

if (args is ["size"] or ["size", _])
{
    SizeBenchmark.Run(args is [_, var jobs] ? long.Parse(jobs, CultureInfo.InvariantCulture) : 100_000);
    return 0;
}

if (args is ["client", var servers])
{
    await ClientBenchmark.CompareBatchingAsync([.. servers.Split(',').Select(server => new Uri(server))]).ConfigureAwait(false);
    return 0;
}

if (args is not [var what, var directory, var count, var budget])
{
    Console.Error.WriteLine("usage: client SERVERS, size [JOBS], test-queue, or state|freeze|purge DIRECTORY COUNT BUDGET_MIB");
    return 2;
}

long number = long.Parse(count, CultureInfo.InvariantCulture);
int pages = int.Parse(budget, CultureInfo.InvariantCulture) * 256;
if (what == "freeze")
    FreezeBenchmark.Run(directory, (int)number, pages);
else if (what == "purge")
    StateBenchmark.RunPurge(directory, number, pages);
else
    StateBenchmark.Run(directory, number, pages);
return 0;

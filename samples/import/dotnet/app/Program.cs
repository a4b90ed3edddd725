// Imports a file that has one integer on each line. The job resumes after a crash, sums the file in parallel chunks, and waits up
// to seven days for an approval. The project in ../tests tests it without a cluster.
//   dotnet run -c Release -- [QUEUE]
//   seq 1000 >/tmp/numbers.txt
//   raftqueue enqueue imports --type import '{"file":"/tmp/numbers.txt"}'
//   raftqueue job complete APPROVAL-ID --result '{"by":"ada"}'
using Imports;

string queue = args is [var name] ? name : "imports";
string servers = Environment.GetEnvironmentVariable("RAFTQUEUE_SERVER") ?? "http://127.0.0.1:8001";

HostApplicationBuilder builder = Host.CreateApplicationBuilder();
builder.Services.AddRaftQueue(servers.Split(','));
builder.Services.AddJobHandler<ImportFile, ImportHandler>(queue).AddJobHandler<Chunk, ChunkHandler>(queue);
await builder.Build().RunAsync();

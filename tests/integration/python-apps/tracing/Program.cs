// The last stage of test_tracing.py. Each job's result is the span in which its handler ran.
using System.Diagnostics;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using RaftQueue.TracedWorker;

using var listener = new ActivityListener
{
    ShouldListenTo = source => source.Name == "RaftQueue.Client",
    Sample = (ref _) => ActivitySamplingResult.AllDataAndRecorded,
};
ActivitySource.AddActivityListener(listener);

HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(settings: null);
builder.Services.AddRaftQueue(Environment.GetEnvironmentVariable("RAFTQUEUE_SERVER")!);
builder.Services.AddJobHandler<Parcel, ShipHandler>("traced-parcels", options => options.Types = ["ship"]);
await builder.Build().RunAsync();

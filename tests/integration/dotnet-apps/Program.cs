// Prints the behavior of the libraries, which run.sh compares with the guides and with RaftQueue.
using Probes;

await QuartzProbe.RunAsync();
await MassTransitProbe.RunAsync("defaults", _ => { });
await MassTransitProbe.RunAsync("guide", Guide.Configure);

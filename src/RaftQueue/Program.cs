using System.Globalization;

// Format numbers the same way on every system.
CultureInfo.CurrentCulture = CultureInfo.DefaultThreadCurrentCulture = CultureInfo.InvariantCulture;
return await RaftQueue.Commands.RaftQueueCommand.RunAsync(args);

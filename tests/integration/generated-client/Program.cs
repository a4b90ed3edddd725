using System.Diagnostics;
using ApiSdk;
using ApiSdk.Models;
using Microsoft.Kiota.Abstractions.Authentication;
using Microsoft.Kiota.Abstractions.Serialization;
using Microsoft.Kiota.Bundle;

var api = new ApiClient(new DefaultRequestAdapter(new AnonymousAuthenticationProvider()) { BaseUrl = args[0] }).V1;
string queue = args[1];

var job = new JobSpec { Type = "greet", Payload = new UntypedString("Ada") };
string? id =
    queue == "batch"
        ? (await api.Queues[queue].Jobs.PostAsync(new() { Batch = new() { Jobs = [job] } }))?.BatchResult?.Jobs?[0].Id
        : (await api.Queues[queue].Jobs.PostAsync(new() { JobSpec = job }))?.JobHead?.Id;
Trace.Assert(id is not null, "The enqueue returns the job's id.");

var leased = (await api.Leases.PostAsync(new() { Queues = [queue] }))!.Jobs!.Single();
Trace.Assert(leased.Id == id && ((UntypedString)leased.Payload!).GetValue() == "Ada", "The lease returns the job.");

await api.Leases.Ack.PostAsync(new() { AcksProp = [new() { Token = leased.Lease!.Token, Result = new UntypedInteger(7) }] });
var finished = (await api.Jobs[id].GetAsync())!;
Trace.Assert(finished.FinishedAt is not null && ((UntypedInteger)finished.Result!).GetValue() == 7, "The ack stores the result.");

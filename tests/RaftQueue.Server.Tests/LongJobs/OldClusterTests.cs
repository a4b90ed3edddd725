using RaftQueue.Server.Tests.Access;

namespace RaftQueue.Server.Tests.LongJobs;

public sealed class OldClusterTests
{
    [Fact]
    public async Task ClusterVersion1RejectsEveryFeatureInsteadOfIgnoringIt()
    {
        await using var old = new SecuredCluster { MaxClusterVersion = 1 };
        await old.InitializeAsync();
        string id = (string)(await old.Admin.OkAsync("POST /v1/queues/q/jobs", "{}"))["id"]!;
        string lease =
            $"'token':'{(await old.Admin.OkAsync("POST /v1/leases", """{"queues":["q"]}"""))["jobs"]![0]!["lease"]!["token"]}'";
        (string Request, string Body)[] requests =
        [
            ("POST /v1/queues/q/jobs", "{'external':true}"),
            ($"POST /v1/jobs/{id}/complete", "{}"),
            ($"PATCH /v1/jobs/{id}", "{'resumeState':null}"),
            ("PUT /v1/schedules/s", "{'everyMs':1000,'queue':'q','job':{'external':true}}"),
            ("POST /v1/leases/extend", $"{{'extends':[{{{lease},'leaseMs':1000,'resumeState':1}}]}}"),
            ("POST /v1/leases", $"{{'queues':['q'],'finish':{{'nacks':[{{{lease},'resumeState':1}}]}}}}"),
            ("POST /v1/leases/release", $"{{'releases':[{{{lease},'then':[{{'queue':'q'}}]}}]}}"),
            ("POST /v1/leases/release", $"{{'releases':[{{{lease},'dependsOn':['{id}']}}]}}"),
            ("POST /v1/leases/ack", $"{{'acks':[{{{lease},'then':[{{'queue':'q','external':true}}]}}]}}"),
            (
                "POST /v1/leases/ack",
                $"{{'acks':[{{{lease},'then':[{{'queue':'q','ref':'a'}},{{'queue':'q','dependsOn':['#a']}}]}}]}}"
            ),
        ];
        foreach ((string request, string body) in requests)
            Assert.Equal((body, "upgrade_required"), (body, await old.Admin.OutcomeAsync(request, LongJobNode.Expand(body))));
    }
}

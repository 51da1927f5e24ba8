using System.Net;
using Loom.Jobs;

namespace LoomSamples;

/// <summary>Builds all clusters. It runs in every datacenter, and has no code for the death of another one.</summary>
internal sealed class Provisioner(Provisioning provisioning, HttpClient cloud, IConfiguration configuration)
    : IWorkflow<CreateCluster>,
        IWorkflow<BuildNode>
{
    /// <summary>If a node fails for good, the other nodes are undone, and then the steps before them.</summary>
    public async Task RunAsync(CreateCluster order, WorkflowContext job)
    {
        string network = $"/networks/{Uri.EscapeDataString(order.Name)}";
        await job.StepAsync("begin", _ => SetState("building"), undo: _ => SetState("failed"));
        string subnet = await job.StepAsync(
            "network",
            ct => SendAsync(job, HttpMethod.Put, network, null, ct),
            undo: ct => SendAsync(job, HttpMethod.Delete, network, null, ct)
        );

        // Each node is a child job, which any datacenter may take. Meanwhile this job leaves its worker.
        await job.FanOutAsync("nodes", Enumerable.Range(1, order.Request.Nodes), number =>
            job.CallChildAsync($"node-{number}", new BuildNode(new(order.Name, number), subnet))
        );
        await job.StepAsync("ready", _ => SetState("ready"));
        if (order.Request.Lifetime is { } lifetime)
        {
            await job.DelayAsync("lifetime", lifetime);
            await job.StepAsync("expire", _ => SetState("expired"));
        }

        Task SetState(string state)
        {
            job.CommitWithStep(async t =>
                await t.UpdateAsync(provisioning.Clusters, order.Name, old => old! with { State = state })
            );
            return Task.CompletedTask;
        }
    }

    public async Task RunAsync(BuildNode order, WorkflowContext job)
    {
        await job.StepAsync("create", ct => DoAsync("create", ct), undo: ct => DoAsync("delete", ct));
        await job.StepAsync("bootstrap", ct => DoAsync("bootstrap", ct));
        await job.StepAsync("install", ct => DoAsync("install", ct));
        await job.StepAsync("start", ct => DoAsync("start", ct));

        async Task DoAsync(string step, CancellationToken ct)
        {
            NodeTask task = new(order.Node, order.Subnet, step, configuration["Loom:Name"]!);
            await SendAsync(job, HttpMethod.Post, "/tasks", task, ct);

            // The step ends in the transaction that records it. The store refuses it if another worker has the job by now.
            job.CommitWithStep(t => t.Put(provisioning.Tasks, $"{job.Id}/{step}", task));
        }
    }

    private async Task<string> SendAsync(
        WorkflowContext job,
        HttpMethod method,
        string path,
        NodeTask? task,
        CancellationToken ct
    )
    {
        // The step that a dead worker was in is done again. By this key, a cloud knows the second call.
        using HttpRequestMessage request = new(method, path) { Content = JsonContent.Create(task) };
        request.Headers.Add("Idempotency-Key", job.IdempotencyKey);
        using HttpResponseMessage response = await cloud.SendAsync(request, ct);
        if (response.StatusCode == HttpStatusCode.Conflict)
        {
            throw new JobFailedException("The cloud has no capacity.");
        }

        return await response.EnsureSuccessStatusCode().Content.ReadAsStringAsync(ct);
    }
}

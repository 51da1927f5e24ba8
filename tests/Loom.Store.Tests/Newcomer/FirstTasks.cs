using Loom;

#pragma warning disable IDE0130 // inside Loom's namespaces, its types would be found without the using
namespace Newcomer;

/// <summary>Ten first tasks, as an application writes them with one using. <c>FirstTasksTests</c> runs them.</summary>
internal sealed class FirstTasks(ILoomReplica store, CancellationToken ct)
{
    public async Task<Revision> PutAsync() => await store.PutAsync("greeting", "hello", ct);

    public async Task<string?> GetAsync() => await store.GetAsync<string>("greeting", ct);

    public async Task<bool> DeleteAsync() => await store.DeleteAsync("greeting", ct);

    public async Task<WatchEvent> WatchAsync()
    {
        KeyValue? pair = await store.GetAsync("greeting", ct);
        await store.PutAsync("greeting/2", "another key", ct);
        await store.PutAsync("greeting", "bye", ct);
        await foreach (WatchBatch batch in store.WatchAsync("greeting", pair!.ModRevision.Next, ct))
        {
            return batch.Events[0];
        }

        throw new InvalidOperationException("A watch never ends by itself.");
    }

    /// <summary>Each of these watches begins with its call, so it sees the put that follows.</summary>
    public async Task<string?[]> WatchFromNowAsync()
    {
        IAsyncEnumerable<LoomChangeSet<string, string>>[] watches =
        [
            store.WatchAsync<string>("greeting", ct),
            store.WatchAsync<string>(KeyRange.Prefix("greet"), ct),
        ];
        await store.PutAsync("greeting", "now", ct);
        List<string?> seen = [];
        foreach (IAsyncEnumerable<LoomChangeSet<string, string>> watch in watches)
        {
            await foreach (LoomChangeSet<string, string> transaction in watch)
            {
                seen.Add(transaction.Changes[0].Value);
                break;
            }
        }

        return [.. seen];
    }

    public async Task<bool> ReplaceAsync(Revision expected)
    {
        TransactionResult result = await store.TransactAsync(
            t =>
                t.When(Conditions.ModRevision("greeting") == expected)
                    .Put("greeting", "hi")
                    .Otherwise()
                    .AddRead("greeting"),
            ct
        );
        return result.Succeeded;
    }

    public async Task<(bool WithLease, bool AfterLease)> LeaseAsync()
    {
        LeaseGrant lease = await store.Leases.GrantAsync(TimeSpan.FromMinutes(10), ct);
        await store.PutAsync("workers/7", new Worker("east"), lease.Id, ct);
        Worker? worker = await store.GetAsync<Worker>("workers/7", ct);
        await store.Leases.RevokeAsync(lease.Id, ct);
        return (worker == new Worker("east"), await store.GetAsync("workers/7", ct) is not null);
    }

    public async Task<string?> LockAsync()
    {
        await using LockHandle held = await new LoomLock(store, "cleanup").AcquireAsync(ct);
        await held.Fenced.PutAsync("greeting", "locked", ct);
        return await held.Fenced.GetAsync<string>("greeting", ct);
    }

    public async Task<string> JobAsync()
    {
        await store.Jobs("mail").EnqueueAsync("ann@example.com", new() { Kind = "welcome", Id = "ann" }, ct);
        using CancellationTokenSource stop = CancellationTokenSource.CreateLinkedTokenSource(ct);
        Task worker = store
            .Jobs("mail")
            .RunWorkerAsync(
                (job, _) =>
                {
                    job.SetResult(job.GetPayload<string>());
                    return Task.CompletedTask;
                },
                stop.Token
            );
        string result = (await store.Jobs("mail").WaitForCompletionAsync("ann", ct))!.GetResult<string>()!;
        await stop.CancelAsync();
        await worker;
        return result;
    }

    public async Task AddMemberAsync() =>
        await store.Cluster.AddMemberAsync("west2", ["http://127.0.0.1:1"], "west", cancellationToken: ct);

    public async Task RemoveMemberAsync() =>
        await store.Cluster.RemoveMemberAsync(store.Cluster.Members.Single(member => member.Name == "west2").Id, ct);

    /// <summary>The condition makes the write safe to repeat, whatever became of the try before.</summary>
    /// <returns>How many tries had an unknown outcome.</returns>
    public async Task<int> InsertOnceAsync(Func<Task> pause)
    {
        int unknown = 0;
        while (true)
        {
            try
            {
                await store.TransactAsync(t => t.When(Conditions.Missing("order/1")).Put("order/1", "paid"), ct);
                return unknown;
            }
            catch (LoomException exception) when (exception.IsTransient || exception is OutcomeUnknownException)
            {
                unknown += exception is OutcomeUnknownException ? 1 : 0;
                await pause();
            }
        }
    }

    internal sealed record Worker(string Datacenter);
}

namespace Loom.Bench.Wide.Suites;

/// <summary>A caller of an embedded member or of a client.</summary>
internal sealed class LoomKeyCaller(ILoomStore store) : IKeyCaller
{
    private LeaseId? lease;
    private IAsyncEnumerator<WatchBatch>? watch;

    public async Task<byte[]?> GetAsync(byte[] key) => (await store.GetAsync(key))?.Value.ToArray();

    public Task PutAsync(byte[] key, byte[] value) => store.PutAsync(key.AsMemory(), value.AsMemory());

    public async Task<long> RenewAsync()
    {
        lease ??= (await store.Leases.GrantAsync(IKeyCaller.LeaseTime)).Id;
        return (long)(await store.Leases.KeepAliveAsync(lease.Value)).TimeToLive.TotalSeconds;
    }

    public async Task<long> GrantAndRevokeAsync()
    {
        LeaseGrant grant = await store.Leases.GrantAsync(IKeyCaller.LeaseTime);
        await store.Leases.RevokeAsync(grant.Id);
        return (long)grant.TimeToLive.TotalSeconds;
    }

    public async Task LockAndUnlockAsync(string name) => await (await store.LockAsync(name)).DisposeAsync();

    public async Task<byte[]> PutAndWatchAsync(byte[] key, byte[] value)
    {
        Revision put = await store.PutAsync(key.AsMemory(), value.AsMemory());
        watch ??= store.WatchAsync(key.AsMemory(), from: put).GetAsyncEnumerator();
        while (await watch.MoveNextAsync())
        {
            if (watch.Current.Events is [WatchEvent change])
            {
                return change.KeyValue.Value.ToArray();
            }
        }

        throw new InvalidOperationException("The watch has ended.");
    }

    public ValueTask DisposeAsync() => watch?.DisposeAsync() ?? ValueTask.CompletedTask;
}

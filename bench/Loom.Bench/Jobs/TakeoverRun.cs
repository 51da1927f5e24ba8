using System.Diagnostics;

namespace Loom.Bench.Jobs;

/// <summary>A member that holds jobs is killed. The workers of the two others must complete them all.</summary>
internal static class TakeoverRun
{
    public static async Task<Takeover> RunAsync(bool ofLeader, int count, string root, CancellationToken token)
    {
        await using JobsPeer peer = new(root);
        await peer.StartAsync(token);
        int leader = await peer.LeaderAsync(token);
        int holder = ofLeader ? leader : (leader + 1) % 3;
        int[] others = [(holder + 1) % 3, (holder + 2) % 3];
        async Task<int> FinishedAsync() => (await peer.CallAllAsync<int>(others, "finished", token)).Sum();

        await peer.CallAsync<bool>(holder, $"hold {count}", token);
        await peer.CallAllAsync<bool>(others, "take-over", token);
        if (await FinishedAsync() > 0)
        {
            throw new InvalidOperationException("A job was taken over while its holder was alive.");
        }

        if (await peer.LeaderAsync(token) != leader)
        {
            throw new InvalidOperationException("The leader changed before the kill. Run again on a quiet machine.");
        }

        Stopwatch sinceKill = Stopwatch.StartNew();
        peer.Node(holder).Kill();
        TimeSpan? first = null;
        TimeSpan? last = null;
        while (last is null && sinceKill.Elapsed < JobLoad.Timeout)
        {
            await Task.Delay(20, token);
            int finished = await FinishedAsync();
            first ??= finished > 0 ? sinceKill.Elapsed : null;
            last = finished >= count ? sinceKill.Elapsed : null;
        }

        TakeoverAudit audit = await peer.CallAsync<TakeoverAudit>(others[0], $"audit {count}", token);
        return new Takeover(ofLeader ? "the leader" : "a follower", first, last, audit);
    }
}

/// <summary>The times from the kill to the first and the last completion. Null: it did not come.</summary>
internal sealed record Takeover(string Killed, TimeSpan? First, TimeSpan? Last, TakeoverAudit Audit);

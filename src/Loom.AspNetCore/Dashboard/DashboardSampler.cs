using System.Diagnostics.CodeAnalysis;
using System.Text.Json.Nodes;
using Loom.Raft;
using Loom.Store.Inspection;

namespace Loom.AspNetCore.Dashboard;

/// <summary>
/// Asks all members for their report, at most once a second, for all open pages together. It has no loop of its own.
/// The first page that wants the next frame starts the round, and the others wait for the same one. So nothing runs
/// while no page is open.
/// </summary>
internal sealed class DashboardSampler(ILoomReplica store, DashboardFrames frames)
{
    private const long IntervalMilliseconds = 1000;
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(3);

    // A frame waits no longer for a member. A later response goes into the next frame.
    private static readonly TimeSpan FirstWait = TimeSpan.FromMilliseconds(30);
    private static readonly TimeSpan LaterWait = TimeSpan.FromMilliseconds(400);

    private readonly Lock gate = new();

    // Only the round uses these, and one round runs at a time.
    private readonly Dictionary<MemberId, Task<MemberStats>> asked = [];
    private readonly Dictionary<MemberId, MemberStats> stats = [];

    private Task<PageFrame>? round;
    private PageFrame? newest;
    private long began;

    // What was committed when the round before began. A member that is current has applied it by now.
    private long dueIndex;

    /// <summary>A frame that is newer than <paramref name="seen"/>. A page that is slow skips frames.</summary>
    public Task<PageFrame> NextAsync(PageFrame? seen)
    {
        lock (gate)
        {
            long now = Environment.TickCount64;
            bool isFresh = newest is not null && now - began < 2 * IntervalMilliseconds;
            if (isFresh && !ReferenceEquals(newest, seen))
            {
                return Task.FromResult(newest!);
            }

            if (round is null or { IsCompleted: true })
            {
                // After a time without pages, the old responses count no more.
                bool isFirst = seen is null && !isFresh;
                TimeSpan pause = TimeSpan.FromMilliseconds(
                    isFresh ? Math.Max(0, began + IntervalMilliseconds - now) : 0
                );
                round = Task.Run(() => SampleAsync(pause, isFirst));
            }

            return round;
        }
    }

    private async Task<PageFrame> SampleAsync(TimeSpan pause, bool isFirst)
    {
        await Task.Delay(pause);
        long now = Environment.TickCount64;
        Ask(isFirst);
        await ((Task)Task.WhenAll(asked.Values))
            .WaitAsync(isFirst ? FirstWait : LaterWait)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        Collect();
        PageFrame frame = frames.Of(stats, Workers());
        lock (gate)
        {
            (newest, began) = (frame, now);
        }

        return frame;
    }

    /// <summary>Each member has at most one request open. An observer can ask none.</summary>
    private void Ask(bool isFirst)
    {
        Collect();
        IReadOnlyList<Member> members = store.Status.Raft.IsObserver ? [] : store.Status.Configuration.Members;
        foreach (MemberId known in stats.Keys.Where(id => isFirst || members.All(member => member.Id != id)).ToArray())
        {
            stats.Remove(known);
        }

        foreach (Member member in members.Where(member => !asked.ContainsKey(member.Id)))
        {
            asked[member.Id] = AskAsync(member.Id, dueIndex);
        }

        dueIndex = store.Status.Raft.CommitIndex;
    }

    private async Task<MemberStats> AskAsync(MemberId member, long due) =>
        new(await store.Cluster.Rpc.CallAsync(member, DoctorRpc.Report, default, Timeout), due);

    [SuppressMessage("ApiDesign", "RS0030", Justification = "It reads only the result of a task that has completed.")]
    private void Collect()
    {
        foreach ((MemberId id, Task<MemberStats> response) in asked.Where(pair => pair.Value.IsCompleted).ToArray())
        {
            asked.Remove(id);

            // Asking fails if the member was removed meanwhile, or the store closes.
            if (response.Exception is null && response.IsCompletedSuccessfully)
            {
                stats[id] = response.Result;
            }
        }
    }

    private JsonObject? Workers()
    {
        try
        {
            return DashboardJobs.Workers(store);
        }
        catch (LoomException)
        {
            // A member that serves no reads still shows the map, which then says why.
            return null;
        }
    }
}

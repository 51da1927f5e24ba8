using System.Diagnostics.CodeAnalysis;
using System.Text.Json.Nodes;
using Loom.Raft;
using Loom.Store.Inspection;

namespace Loom.AspNetCore.Dashboard;

/// <summary>
/// Asks all members for their reports, and builds from them the next update (<see cref="PageFrame"/>) for the browsers
/// that show the dashboard. It does so at most once a second for all of them together.
/// </summary>
/// <remarks>It has no loop of its own. The first page that wants the next frame starts a round, and the others wait for
/// the same round. So nothing runs while no page is open.</remarks>
internal sealed class DashboardSampler(ILoomReplica store, DashboardFrames frames)
{
    private const long IntervalMilliseconds = 1000;
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(3);

    // How long a round waits for the members. A later response goes into the next frame.
    private static readonly TimeSpan FirstWait = TimeSpan.FromMilliseconds(30);
    private static readonly TimeSpan LaterWait = TimeSpan.FromMilliseconds(400);

    private readonly Lock gate = new();

    // Only the round uses these, and one round runs at a time.
    private readonly Dictionary<MemberId, Task<MemberStats>> asked = [];
    private readonly Dictionary<MemberId, MemberStats> stats = [];

    private Task<PageFrame>? round;
    private PageFrame? newest;
    private long began;

    // The commit index at the start of the previous round. A member that keeps up has applied that far by now.
    private long dueIndex;

    /// <summary>
    /// Returns a dashboard update that is newer than <paramref name="seen"/>, the one that the browser got last, and
    /// waits for one if needed. A slow browser skips updates.
    /// </summary>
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
                // If no page was open for a while, the old responses are stale and must be dropped.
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
        RequestReports(isFirst);
        await ((Task)Task.WhenAll(asked.Values))
            .WaitAsync(isFirst ? FirstWait : LaterWait)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        Collect();
        PageFrame frame = frames.Of(stats, Workers());
        lock (gate)
        {
            newest = frame;
            began = now;
        }

        return frame;
    }

    /// <summary>
    /// Starts a request for the status report of each member, unless an earlier request to it is still open. If
    /// <paramref name="isFirst"/> is true, no dashboard was open for a while, and the stale reports are dropped. An
    /// observer cannot ask any member.
    /// </summary>
    private void RequestReports(bool isFirst)
    {
        Collect();
        IReadOnlyList<Member> members = store.Status.Raft.IsObserver ? [] : store.Status.Listed.Members;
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
            if (response.Exception?.InnerException is { } error)
            {
                store.DroppedErrors.Note(error, "read a member's numbers for the dashboard");
            }
            else if (response.IsCompletedSuccessfully)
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
        catch (LoomException error)
        {
            // A member that serves no reads must still show the map, which then says what is wrong.
            store.DroppedErrors.Note(error, "list the workers for the dashboard");
            return null;
        }
    }
}

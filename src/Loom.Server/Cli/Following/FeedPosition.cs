using Loom.AspNetCore.Etcd.Protos;

namespace Loom.Server.Cli.Following;

/// <summary>
/// How far a watch has come, over all of its streams. Every member sends the same events in the same order. So a
/// revision and a count within it say exactly which events of a new stream were seen before.
/// </summary>
/// <param name="from">The first revision; 0: the one after that at which the first stream begins.</param>
internal sealed class FeedPosition(long from)
{
    private int taken;
    private int repeated;

    /// <summary>The first revision of which an event may still be missing.</summary>
    public long Next { get; private set; } = from;

    /// <summary>
    /// Where a stream has to begin: one revision early. A member accepts a watch from the compacted revision itself,
    /// although some events of that revision may be gone.
    /// </summary>
    public long Start => Next <= 1 ? Next : Next - 1;

    /// <summary>A stream has begun, on a member that is at this revision.</summary>
    public void Begin(long revision)
    {
        Next = Next == 0 ? revision + 1 : Next;
        repeated = taken;
    }

    /// <summary>The events of a response that no earlier one had.</summary>
    public List<Event> Take(WatchResponse response)
    {
        List<Event> fresh = [];
        foreach (Event change in response.Events.Where(change => change.Kv.ModRevision >= Next))
        {
            MoveTo(change.Kv.ModRevision);
            if (repeated > 0)
            {
                repeated--;
                continue;
            }

            taken++;
            fresh.Add(change);
        }

        if (!response.Fragment)
        {
            // A response without events reports progress.
            MoveTo((response.Events.Count > 0 ? response.Events[^1].Kv.ModRevision : response.Header.Revision) + 1);
        }

        return fresh;
    }

    private void MoveTo(long revision)
    {
        if (revision > Next)
        {
            (Next, taken, repeated) = (revision, 0, 0);
        }
    }
}

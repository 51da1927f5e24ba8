using Loom.Store;
using Loom.Store.Model;

namespace Loom.Client.Calls;

/// <summary>
/// Applies the writes of one client to a key in the order of their calls, as a replica does. Requests may overtake
/// each other on their way. So a write waits until the earlier writes of its keys have ended.
/// </summary>
internal sealed class KeyOrder
{
    private readonly Lock gate = new();

    // The newest write of each. Ranges are apart, because each new write must be compared with all of them.
    private readonly Dictionary<KeyRange, Turn> keys = [];
    private readonly Dictionary<KeyRange, Turn> ranges = [];

    /// <param name="written">The keys and ranges. Their bytes must never change.</param>
    public Turn Join(List<KeyRange> written)
    {
        Turn turn = new(this, written);
        List<Task>? earlier = null;
        lock (gate)
        {
            foreach (KeyRange own in written)
            {
                if (own.IsSingle && keys.TryGetValue(own, out Turn? same))
                {
                    (earlier ??= []).Add(same.Ended);
                }

                AddOverlapping(own, ranges, ref earlier);
                if (!own.IsSingle)
                {
                    AddOverlapping(own, keys, ref earlier);
                }
            }

            written.ForEach(own => (own.IsSingle ? keys : ranges)[own] = turn);
        }

        turn.Earlier = earlier is null ? Task.CompletedTask : Task.WhenAll(earlier);
        return turn;
    }

    private static void AddOverlapping(KeyRange own, Dictionary<KeyRange, Turn> others, ref List<Task>? earlier)
    {
        foreach ((KeyRange other, Turn turn) in others)
        {
            if (own.Contains(other.Start.Span) || other.Contains(own.Start.Span))
            {
                (earlier ??= []).Add(turn.Ended);
            }
        }
    }

    /// <summary>The place of one write. The caller disposes of it when the write has ended.</summary>
    internal sealed class Turn(KeyOrder order, List<KeyRange> written) : IDisposable
    {
        // Made only if a later write waits. Guarded by the gate.
        private TaskCompletionSource? ended;

        public Task Earlier { get; set; } = Task.CompletedTask;

        public Task Ended => (ended ??= new(TaskCreationOptions.RunContinuationsAsynchronously)).Task;

        public void Dispose()
        {
            if (!Earlier.IsCompleted)
            {
                // Its caller has given up. Later writes know only this turn, and must still wait for the earlier ones.
                _ = Earlier.ContinueWith(_ => Dispose(), TaskScheduler.Default);
                return;
            }

            lock (order.gate)
            {
                foreach (KeyRange own in written)
                {
                    Dictionary<KeyRange, Turn> all = own.IsSingle ? order.keys : order.ranges;
                    _ = all.GetValueOrDefault(own) == this && all.Remove(own);
                }

                ended?.TrySetResult();
            }
        }
    }
}

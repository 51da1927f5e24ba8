namespace Loom.Store.Model;

/// <summary>
/// Keeps the writes to a key in the order of their calls. A write waits until the earlier writes of its keys have
/// ended, or have let it pass.
/// </summary>
internal sealed class KeyOrder
{
    private readonly Lock gate = new();

    // The newest write of each. Ranges are apart, because each new write must be compared with all of them.
    private readonly Dictionary<KeyRange, Turn> keys = [];
    private readonly Dictionary<KeyRange, Turn> ranges = [];
    private readonly Dictionary<KeyRange, int> counts = [];

    private volatile bool hasKeys;

    /// <summary>Some single key has a turn. It takes no lock.</summary>
    public bool HasKeys => hasKeys;

    /// <summary>How many turns this single key has.</summary>
    public int CountOf(KeyRange key)
    {
        lock (gate)
        {
            return counts.GetValueOrDefault(key);
        }
    }

    /// <param name="written">The keys and ranges. Their bytes must never change.</param>
    /// <param name="adds">It only adds to a number. Such writes need no order among themselves.</param>
    public Turn Join(List<KeyRange> written, bool adds = false)
    {
        Turn turn = new(this, written) { Adds = adds };
        List<Turn>? earlier = null;
        lock (gate)
        {
            foreach (KeyRange own in written)
            {
                if (own.IsSingle && keys.TryGetValue(own, out Turn? same))
                {
                    (earlier ??= []).Add(same);
                }

                Count(own, 1);
                AddOverlapping(own, ranges, ref earlier);
                if (!own.IsSingle)
                {
                    AddOverlapping(own, keys, ref earlier);
                }
            }

            written.ForEach(own => TurnsOf(own)[own] = turn);
            hasKeys = keys.Count > 0;
            if (earlier is not null)
            {
                turn.Earlier = Task.WhenAll(earlier.Select(other => adds && other.Adds ? other.Earlier : other.Passed));
                turn.EarlierEnded = Task.WhenAll(earlier.Select(other => other.Ended));
            }
        }

        return turn;
    }

    private static void AddOverlapping(KeyRange own, Dictionary<KeyRange, Turn> others, ref List<Turn>? earlier)
    {
        foreach ((KeyRange other, Turn turn) in others)
        {
            if (own.Contains(other.Start.Span) || other.Contains(own.Start.Span))
            {
                (earlier ??= []).Add(turn);
            }
        }
    }

    private void Count(KeyRange own, int change)
    {
        if ((counts[own] = counts.GetValueOrDefault(own) + change) == 0)
        {
            counts.Remove(own);
        }
    }

    private Dictionary<KeyRange, Turn> TurnsOf(KeyRange own) => own.IsSingle ? keys : ranges;

    /// <summary>The place of one write. The caller disposes of it when the write has ended.</summary>
    internal sealed class Turn(KeyOrder order, List<KeyRange> written) : IDisposable
    {
        // Made only if a later write waits. Guarded by the gate.
        private TaskCompletionSource? passed;
        private TaskCompletionSource? ended;

        private bool hasPassed;

        public bool Adds { get; init; }

        /// <summary>Completes when this write may be sent.</summary>
        public Task Earlier { get; set; } = Task.CompletedTask;

        /// <summary>Completes when a read would see the earlier writes, and none of them is sent again.</summary>
        public Task EarlierEnded { get; set; } = Task.CompletedTask;

        /// <summary>No later write of its keys has taken a turn.</summary>
        public bool IsLast
        {
            get
            {
                lock (order.gate)
                {
                    return ended is null;
                }
            }
        }

        public Task Passed =>
            hasPassed ? Task.CompletedTask : (passed ??= new(TaskCreationOptions.RunContinuationsAsynchronously)).Task;

        public Task Ended => (ended ??= new(TaskCreationOptions.RunContinuationsAsynchronously)).Task;

        /// <summary>Lets later writes start before this one has ended. <see cref="Earlier"/> must be complete.</summary>
        public void Pass()
        {
            lock (order.gate)
            {
                passed?.TrySetResult();
                hasPassed = true;
            }
        }

        /// <summary>Makes later writes wait again, for another try. False: one has passed already.</summary>
        public bool TryHold()
        {
            lock (order.gate)
            {
                hasPassed = hasPassed && !written.TrueForAll(IsNewest);
                return !hasPassed;
            }
        }

        public void Dispose()
        {
            if (!EarlierEnded.IsCompleted)
            {
                // Later writes know only this turn, and must still wait for the earlier ones.
                _ = EarlierEnded.ContinueWith(_ => Dispose(), TaskScheduler.Default);
                return;
            }

            lock (order.gate)
            {
                foreach (KeyRange own in written)
                {
                    _ = IsNewest(own) && order.TurnsOf(own).Remove(own);
                    order.Count(own, -1);
                }

                order.hasKeys = order.keys.Count > 0;
                passed?.TrySetResult();
                ended?.TrySetResult();
            }
        }

        private bool IsNewest(KeyRange own) => order.TurnsOf(own).GetValueOrDefault(own) == this;
    }
}

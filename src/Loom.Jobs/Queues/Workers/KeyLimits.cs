namespace Loom.Jobs;

/// <summary>
/// Decides which ready jobs may start as far as their order key and their concurrency key are concerned. It is not
/// thread-safe.
/// </summary>
/// <remarks>
/// <para>A worker decides from its own view, which may be stale. That is safe in both cases:</para>
/// <list type="bullet">
/// <item>Only the oldest job of an order key may start. A job joins its order behind all others, so a job that is first
/// in a stale view stays first (rule J7).</item>
/// <item>A job with a concurrency key needs a free slot. This class only picks the slot, and the store checks with the
/// claim that it is free (rule J8).</item>
/// </list>
/// </remarks>
internal sealed class KeyLimits
{
    private readonly Dictionary<string, SortedSet<StoredJob>> orders = [];
    private readonly HashSet<string> laterOrders = [];
    private readonly HashSet<string> changedOrders = [];
    private readonly Dictionary<string, Slots> limits = [];
    private readonly HashSet<string> changedLimits = [];

    public void Add(StoredJob job)
    {
        if (job.Record.OrderKey is { } order)
        {
            if (!orders.TryGetValue(order, out SortedSet<StoredJob>? jobs))
            {
                jobs = new(OpenJobs.ByAge);
                orders[order] = jobs;
            }

            jobs.Add(job);
        }

        if (job is { State: JobState.Running, Record.ConcurrencyKey: { } key })
        {
            SlotsOf(key).Used[job.Id] = job.Record.Slot;
        }
    }

    public void Remove(StoredJob job)
    {
        if (job.Record.OrderKey is { } order && orders[order].Remove(job))
        {
            if (orders[order].Count > 0)
            {
                changedOrders.Add(order);
            }
            else
            {
                changedOrders.Remove(order);
                orders.Remove(order);
            }
        }

        Leave(job);
    }

    /// <summary>
    /// Notes whether the first job of an order key waits for a time, a signal or a child, and so is in
    /// <see cref="JobKeys.Later"/>. Workers do not see that job, but it still holds up the others with that key.
    /// </summary>
    public void SetLater(string order, bool isLater)
    {
        if (isLater)
        {
            laterOrders.Add(order);
        }
        else
        {
            laterOrders.Remove(order);
        }

        if (orders.ContainsKey(order))
        {
            changedOrders.Add(order);
        }
    }

    /// <summary>Checks whether a job may start, and reserves a slot of its concurrency key.</summary>
    /// <returns>
    /// The slot, or 0 if the job has no concurrency key. It is null if the job must wait until <see cref="Reconsider"/>
    /// offers it again.
    /// </returns>
    public int? TryEnter(StoredJob job)
    {
        if (job.Record.OrderKey is { } order && (laterOrders.Contains(order) || orders[order].Min != job))
        {
            return null;
        }

        if (job.Record.ConcurrencyKey is not { } key)
        {
            return 0;
        }

        Slots slots = SlotsOf(key);
        int limit = Math.Max(1, job.Record.ConcurrencyLimit);
        if (slots.Used.Count >= limit)
        {
            slots.Waiting.Add(job);
            return null;
        }

        // Start at a random slot, so that two workers seldom choose the same one.
        int slot = Random.Shared.Next(limit);
        while (slots.Used.ContainsValue(slot))
        {
            slot = (slot + 1) % limit;
        }

        slots.Used[job.Id] = slot;
        return slot;
    }

    /// <summary>
    /// Frees a job's place among those that may run at once with its concurrency key, or ends its wait for such a
    /// place.
    /// </summary>
    public void Leave(StoredJob job)
    {
        if (job.Record.ConcurrencyKey is { } key && limits.TryGetValue(key, out Slots? slots))
        {
            slots.Used.Remove(job.Id);
            slots.Waiting.Remove(job);
            if (slots.Used.Count + slots.Waiting.Count > 0)
            {
                changedLimits.Add(key);
            }
            else
            {
                changedLimits.Remove(key);
                limits.Remove(key);
            }
        }
    }

    /// <summary>
    /// Calls <paramref name="offer"/> for each job that may be able to start after the changes since the last call.
    /// This is not done at each change, because the jobs of one revision, and those of the first read, arrive in any
    /// order.
    /// </summary>
    public void Reconsider(Action<StoredJob> offer)
    {
        foreach (string order in changedOrders)
        {
            offer(orders[order].Min!);
        }

        foreach (Slots slots in changedLimits.Select(key => limits[key]))
        {
            for (
                int used = slots.Used.Count;
                slots.Waiting.Min is { } job && used < job.Record.ConcurrencyLimit;
                used++
            )
            {
                slots.Waiting.Remove(job);
                offer(job);
            }
        }

        changedOrders.Clear();
        changedLimits.Clear();
    }

    private Slots SlotsOf(string key) => limits.GetValueOrDefault(key) ?? (limits[key] = new Slots());

    private sealed class Slots
    {
        /// <summary>
        /// The place that each job takes in the limit of this concurrency key, by the job's id. It has the jobs that
        /// are running, and those that this worker is claiming.
        /// </summary>
        public Dictionary<string, int> Used { get; } = [];

        public SortedSet<StoredJob> Waiting { get; } = new(OpenJobs.ByTurn);
    }
}

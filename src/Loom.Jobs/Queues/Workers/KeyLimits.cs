namespace Loom.Jobs;

/// <summary>
/// Which jobs their order key and their concurrency key let begin (J7, J8). New jobs enter an order behind all others, so a
/// job that is first in an old view is first for good. The store checks the slots. Not safe from several threads.
/// </summary>
internal sealed class KeyLimits
{
    private readonly Dictionary<string, SortedSet<StoredJob>> orders = [];
    private readonly HashSet<string> parkedOrders = [];
    private readonly HashSet<string> changedOrders = [];
    private readonly Dictionary<string, Slots> limits = [];
    private readonly HashSet<string> changedLimits = [];

    public void Add(StoredJob job)
    {
        if (job.Record.OrderKey is { } order)
        {
            (orders.GetValueOrDefault(order) ?? (orders[order] = new(OpenJobs.ByAge))).Add(job);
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
            _ = orders[order].Count > 0 ? changedOrders.Add(order) : changedOrders.Remove(order) & orders.Remove(order);
        }

        Leave(job);
    }

    /// <summary>Whether the first job of an order is parked, and so keeps its place without its record.</summary>
    public void SetParked(string order, bool isParked)
    {
        _ = isParked ? parkedOrders.Add(order) : parkedOrders.Remove(order);
        _ = orders.ContainsKey(order) && changedOrders.Add(order);
    }

    /// <summary>The job's slot; 0 without a concurrency key. Null: it must wait until <see cref="Reconsider"/> offers it.</summary>
    public int? TryEnter(StoredJob job)
    {
        if (job.Record.OrderKey is { } order && (parkedOrders.Contains(order) || orders[order].Min != job))
        {
            return null;
        }

        if (job.Record.ConcurrencyKey is not { } key)
        {
            return 0;
        }

        (Slots slots, int limit) = (SlotsOf(key), Math.Max(1, job.Record.ConcurrencyLimit));
        if (slots.Used.Count >= limit)
        {
            slots.Waiting.Add(job);
            return null;
        }

        // At random, so that workers seldom choose the same one.
        int slot = Random.Shared.Next(limit);
        while (slots.Used.ContainsValue(slot))
        {
            slot = (slot + 1) % limit;
        }

        return slots.Used[job.Id] = slot;
    }

    /// <summary>The job has no slot any more, and waits for none.</summary>
    public void Leave(StoredJob job)
    {
        if (job.Record.ConcurrencyKey is { } key && limits.TryGetValue(key, out Slots? slots))
        {
            _ = slots.Used.Remove(job.Id) | slots.Waiting.Remove(job);
            _ =
                slots.Used.Count + slots.Waiting.Count > 0
                    ? changedLimits.Add(key)
                    : changedLimits.Remove(key) & limits.Remove(key);
        }
    }

    /// <summary>Not at each change: the jobs of one revision, and those of the first read, come in any order.</summary>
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
        /// <summary>By the jobs that run, and by those that this worker is claiming.</summary>
        public Dictionary<string, int> Used { get; } = [];

        public SortedSet<StoredJob> Waiting { get; } = new(OpenJobs.ByTurn);
    }
}

/// <summary>The lists that run.py times, by their names. Each returns a number by which the builds are compared.</summary>
internal sealed class Lists : Dictionary<string, Func<Task<long>>>
{
    private const int Tenant = 3;
    private const StringComparison AnyCase = StringComparison.OrdinalIgnoreCase;

#if HAS_LINQ
    public Lists(LoomMap<long, Order> orders)
    {
        orders.AddIndex("status", o => o.Tenant, o => o.Status, o => o.At);
        orders.AddIndex("time", o => o.Tenant, o => o.At);
        int tenant = Tenant;
        LoomQuery<Order> Own() => orders.Where(o => o.Tenant == tenant);
        LoomQuery<Order> Newest() => Own().OrderByDescending(o => o.At);
        static async Task<long> PageAsync(LoomQuery<Order> query) =>
            (await query.Take(20).ToListAsync()).Sum(o => o.Id);

        this["a filter over all"] = () => orders.LongCountAsync(o => o.Total > 400);
        this["the newest 20 by an index"] = () => PageAsync(Newest().Where(o => o.Status == Status.Held));
        this["the same without that index"] = () => PageAsync(Newest().Where(o => (int)o.Status + 1 == 3));
        this["a count with a further filter"] = () => Own().LongCountAsync(o => o.Total > 400);
        this["page 200"] = () => PageAsync(Newest().Skip(3980));
        this["a sort by another column"] = () => PageAsync(Own().OrderByDescending(o => o.Total));
        this["a word in the title"] = () => PageAsync(Newest().Where(o => o.Title.Contains("walnut", AnyCase)));
        this["sums by month"] = async () =>
            (long)(await Own().GroupBy(o => o.At.Month).Select(g => g.Sum(o => o.Total)).ToListAsync()).Max();
        this["sums by status, over all"] = async () =>
            (long)(await orders.GroupBy(o => o.Status).Select(g => g.Sum(o => o.Total)).ToListAsync()).Max();
    }
#else
    // The build before had no LINQ. Its caller picked an index, and filtered objects.
    public Lists(LoomMap<long, Order> orders)
    {
        var byStatus = orders.AddIndex("status", o => o.Tenant, o => o.Status, o => o.At);
        var own = orders.AddIndex("time", o => o.Tenant, o => o.At).WithLeadingParts(Tenant);
        static async Task<long> PageAsync(LoomQuery<long, Order> query) =>
            (await query.ToPageAsync(20)).Items.Sum(o => o.Key);

        this["a filter over all"] = async () => await orders.All().Where(o => o.Total > 400).CountAsync();
        this["the newest 20 by an index"] = () =>
            PageAsync(byStatus.WithLeadingParts(Tenant, Status.Held).Descending());
        this["the same without that index"] = () => PageAsync(own.Descending().Where(o => o.Status == Status.Held));
        this["a count with a further filter"] = async () => await own.Where(o => o.Total > 400).CountAsync();
        this["page 200"] = async () => (await own.Descending().Skip(3980).Take(20).ToListAsync()).Sum(o => o.Key);
        this["a sort by another column"] = async () =>
            (await own.OrderByDescending(o => o.Value.Total).Take(20).ToListAsync()).Sum(o => o.Key);
        this["a word in the title"] = () => PageAsync(own.Descending().Where(o => o.Title.Contains("walnut", AnyCase)));
        this["sums by month"] = async () =>
            (long)
                await own.AggregateBy(o => o.Value.At.Month, 0m, (sum, o) => sum + o.Value.Total)
                    .Select(g => g.Value)
                    .MaxAsync();
        this["sums by status, over all"] = async () =>
            (long)
                await orders
                    .All()
                    .AggregateBy(o => o.Value.Status, 0m, (sum, o) => sum + o.Value.Total)
                    .Select(g => g.Value)
                    .MaxAsync();
    }
#endif
}

namespace Loom.Core.Tests.Records;

/// <summary>A map with two indexes, and random steps of transactions that run on it and on a dictionary.</summary>
internal sealed class ModelMap
{
    private const int Values = 4;

    private readonly SortedDictionary<int, Post> model = [];
    private readonly LoomMap<int, Post> map;

    private readonly int keys;

    private ModelMap(ILoomStore store, int keys)
    {
        this.keys = keys;
        map = new(store, "posts");
        map.AddIndex("topic", post => post.Topic);
        map.AddListIndex("tag", post => post.Tags);
    }

    public static async Task<ModelMap> FillAsync(ILoomStore store, int keys)
    {
        ModelMap filled = new(store, keys);
        Step[] puts = [.. Enumerable.Range(0, keys).Select(key => filled.Put(key, DrawPost(new Random(key))))];
        await store.CommitAsync(t => RunAsync(t, puts));
        _ = Replay(puts);
        await filled.map.Where(post => post.Topic == 0).KeysByIndexAsync("topic");
        await filled.map.Where(post => post.Tags.Contains(0)).KeysByIndexAsync("tag");
        return filled;
    }

    /// <summary>Runs the steps in a transaction, and returns what each has seen.</summary>
    public static async Task<string[]> RunAsync(LoomTransaction t, Step[] steps)
    {
        List<string> seen = [];
        HashSet<int> put = [];
        foreach (Step step in steps)
        {
            // Loom refuses a second put of a key.
            bool isSecondPut = step.PutKey is { } key && !put.Add(key);
            seen.Add(await (isSecondPut ? step.RunAsUpdate! : step.Run)(t));
        }

        return [.. seen];
    }

    /// <summary>Runs the steps on the dictionary, and returns what each should have seen.</summary>
    public static string[] Replay(Step[] steps) => Array.ConvertAll(steps, step => step.Replay());

    public Step Draw(Random random)
    {
        int key = random.Next(keys);
        Post post = DrawPost(random);
        (LoomQuery<int, Post> query, IEnumerable<int> expected) = DrawQuery(random);
        return random.Next(100) switch
        {
            < 25 => Put(key, post),
            < 35 => Put(key, post, t => _ = t.UpdateAsync(map, key, _ => post)),
            < 42 => Write(t => t.Delete(map, key), () => model.Remove(key)),
            < 44 => Write(
                t => _ = t.Query(query).ExecuteDeleteAsync(),
                () => expected.ToList().ForEach(one => model.Remove(one))
            ),
            < 50 => new(async _ => string.Join(' ', await query.KeysAsync()), () => string.Join(' ', expected)),
            < 60 => new(
                async _ => $"first {(await query.WithKeys().FirstOrDefaultAsync())?.Key ?? -1}",
                () => $"first {expected.FirstOrDefault(-1)}"
            ),
            _ => new(async t => $"count {await t.Query(query).CountAsync()}", () => $"count {expected.Count()}"),
        };
    }

    /// <summary>Returns a random put, also as the operation that another process would send.</summary>
    public (Step Step, PutOperation Sent) DrawPut(Random random)
    {
        int key = random.Next(keys);
        Post post = DrawPost(random);
        string id = map.Layout.IdOf(key);
        return (Put(key, post), (PutOperation)map.Layout.WriteOf(id, map.Layout.Prepare(id, post), null));
    }

    private static Post DrawPost(Random random) =>
        new(random.Next(Values), [.. Enumerable.Range(0, random.Next(4)).Select(_ => random.Next(Values))]);

    private static Step Write(Action<LoomTransaction> run, Action replay) =>
        new(
            t =>
            {
                run(t);
                return Task.FromResult("write");
            },
            () =>
            {
                replay();
                return "write";
            }
        );

    private Step Put(int key, Post post) => Put(key, post, t => t.Put(map, key, post));

    private Step Put(int key, Post post, Action<LoomTransaction> run) =>
        Write(run, () => model[key] = post) with
        {
            PutKey = key,
            RunAsUpdate = Write(t => _ = t.UpdateAsync(map, key, _ => post), () => { }).Run,
        };

    /// <summary>Returns a query, and a lazy sequence of the keys that it finds in the dictionary.</summary>
    private (LoomQuery<int, Post> Query, IEnumerable<int> Expected) DrawQuery(Random random)
    {
        int value = random.Next(Values);
        int key = random.Next(keys);
        (LoomQuery<int, Post> query, IEnumerable<int> expected) = random.Next(4) switch
        {
            0 => (map.Where(post => post.Topic == value), Find(value, value + 1, one => [one.Value.Topic])),
            1 => (
                map.Where(post => post.Tags.Any(tag => tag >= value && tag < value + 2)),
                Find(value, value + 2, one => one.Value.Tags)
            ),
            2 => (map.Where(post => post.Tags.Contains(value)), Find(value, value + 1, one => one.Value.Tags)),
            _ => (map.KeysFrom(key, key + 8), Find(key, key + 8, one => [one.Key])),
        };
        return random.Next(2) == 0 ? (query, expected) : (query.Reverse(), expected.Reverse());
    }

    private IEnumerable<int> Find(int start, int end, Func<KeyValuePair<int, Post>, int[]> valuesOf) =>
        from record in model
        where valuesOf(record).Any(value => value >= start && value < end)
        select record.Key;

    internal sealed record Post(int Topic, int[] Tags);

    internal sealed record Step(Func<LoomTransaction, Task<string>> Run, Func<string> Replay)
    {
        public int? PutKey { get; init; }

        public Func<LoomTransaction, Task<string>>? RunAsUpdate { get; init; }
    }
}

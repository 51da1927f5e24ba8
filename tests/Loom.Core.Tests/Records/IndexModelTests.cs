using System.Linq.Expressions;
using System.Text;
using System.Text.Json.Serialization;
using Loom.Core.Records;
using Loom.Testing;
using Loom.TestSupport;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using NUnit.Framework;
using static Loom.Core.Tests.Records.Shop;

namespace Loom.Core.Tests.Records;

/// <summary>
/// A seed draws a type, the indexes of each version of an application, and the operations of all kinds of writers, on three
/// members whose leader changes. Each query must equal a filter over all records of its revision. At the end the stored
/// entries must equal what the records say, and the subscriber its map.
/// </summary>
internal sealed class IndexModelTests
{
    private static IEnumerable<int> Seeds => Enumerable.Range(1, 6 * TestRun.Rounds);

    [TestCaseSource(nameof(Seeds))]
    [Category(Tier.Slow)]
    public Task Indexes_and_subscribers_follow_every_writer(int seed) =>
        (seed % 3) switch
        {
            0 => Model<Row>.RunAsync(seed, (email, age) => new(email, YearsOf(age))),
            1 => Model<Entity>.RunAsync(seed, (email, age) => new(email, age)),
            _ => Model<Renamed>.RunAsync(seed, (email, age) => new() { Email = email, Years = YearsOf(age) }),
        };

    private static string[] YearsOf(int age) => [.. Enumerable.Range(0, age).Select(year => $"{year}")];

    internal interface IPerson
    {
        string? Email { get; }

        IReadOnlyList<string> Years { get; }
    }

    /// <summary>Compares persons by their values, as the subscriber's mirror needs.</summary>
    internal abstract class Comparable
    {
        public override bool Equals(object? obj) =>
            this is IPerson one
            && obj is IPerson other
            && one.Email == other.Email
            && one.Years.SequenceEqual(other.Years);

        public override int GetHashCode() => 0;
    }

    internal sealed class Row(string? email, IReadOnlyList<string> years) : Comparable, IPerson
    {
        public string? Email { get; } = email;

        public IReadOnlyList<string> Years { get; } = years;
    }

    /// <summary>As it is written for EF Core.</summary>
    internal sealed class Entity : Comparable, IPerson
    {
        private readonly List<string> years = [];

        public Entity(string? email, int age)
        {
            Email = email;
            years.AddRange(YearsOf(age));
        }

        private Entity() { }

        public string? Email { get; private set; }

        public IReadOnlyList<string> Years => years;
    }

    internal sealed class Renamed : Comparable, IPerson
    {
        [JsonPropertyName("e-mail"), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
        public string? Email { get; set; }

        public IReadOnlyList<string> Years { get; set; } = [];
    }

    /// <summary>One version of the application's map. All have the unique index, and each draws some of the others.</summary>
    internal sealed class Drawn<T> : LoomMap<int, T>
        where T : IPerson
    {
        public Drawn(ILoomStore store, Random random)
            : base(store, "m")
        {
            Add("email", one => one.Email, unique: true);
            Expression<Func<T, string?>> age =
                random.Next(2) == 0
                    ? one => one.Years.Count > 1 ? "2" : "1"
                    : one => one.Years.Count > 2 ? one.Years[2] : "0";
            Action[] optional =
            [
                () => Add("age", age),
                () =>
                    Indexes.Add(
                        new(
                            "years",
                            AddListIndex("years", one => one.Years),
                            one => one.Years,
                            text => Where(one => one.Years.Contains(text)),
                            Sorted: null
                        )
                    ),
                () => Add("even", one => one.Years.Count == 0 || one.Years.Count == 2 ? "yes" : null),
            ];
            Array.ForEach([.. optional.Where(_ => random.Next(2) == 0)], add => add());
        }

        public List<DrawnIndex<T>> Indexes { get; } = [];

        private void Add(string name, Expression<Func<T, string?>> select, bool unique = false)
        {
            Func<T, string?> compiled = select.Compile();
            Expression<Func<int, T, string?>> withKey = Expression.Lambda<Func<int, T, string?>>(
                select.Body,
                Expression.Parameter(typeof(int)),
                select.Parameters[0]
            );
            Indexes.Add(
                new(
                    name,
                    AddIndex(name, select, unique),
                    one => [compiled(one)],
                    text => this.WhereEqual(withKey, text),
                    OrderBy(select)
                )
            );
        }
    }

    /// <summary>An index, its values in C#, and the queries that it serves. A list has no order to sort by.</summary>
    internal sealed record DrawnIndex<T>(
        string Name,
        LoomIndex Index,
        Func<T, IEnumerable<string?>> Select,
        Func<string, LoomQuery<int, T>> Having,
        LoomQuery<int, T>? Sorted
    );

    private sealed class Model<T>(LoomTestCluster cluster, Func<string?, int, T> make)
        where T : IPerson
    {
        private const int Keys = 12;
        private const int Steps = 120;
        private const string NullEntry = "\u0001";

        private int compared;

        public static async Task RunAsync(int seed, Func<string?, int, T> make)
        {
            await using LoomTestCluster cluster = new();
            await new Model<T>(cluster, make).RunAsync(new Random(seed));
        }

        private static Drawn<T> MapOf(IHost host) => host.Services.GetRequiredService<Drawn<T>>();

        private static async Task StopAsync(IHost host)
        {
            await host.StopAsync();
            host.Dispose();
        }

        /// <summary>Each writer may meet a taken value, a change of leader, or an index that another version has just dropped.</summary>
        private static async Task TryAsync(Func<Task> call)
        {
            try
            {
                await call();
            }
            catch (LoomException error)
                when (error.MayRetryIfIdempotent
                    || error.Code
                        is LoomErrorCode.UniqueViolation
                            or LoomErrorCode.RecordExists
                            or LoomErrorCode.IndexNotBuilt
                )
            {
                TestContext.Out.WriteLine(error.Message);
            }
        }

        private async Task RunAsync(Random random)
        {
            Mirror<T> mirror = new();
            await using IAsyncDisposable subscriber = mirror.Run(cluster["south"].Map<int, T>("m"));
            IHost last = await StartAsync("east", random);
            await MapOf(last).PutAsync(0, make("first", 1));
            Task[] running =
            [
                .. cluster.Datacenters.Select(datacenter => ServeAsync(datacenter, new Random(random.Next()))),
                OperateAsync(new Random(random.Next())),
            ];
            await Task.WhenAll(running);

            Drawn<T> map = MapOf(last);
            LoomStore store = cluster["east"];
            await CompareAsync(store, map);
            await new IndexDefinitions(store, map.Layout.Indexes).DropAsync(
                one => !map.Layout.Indexes.Has(one.Id),
                default
            );

            string[] Expected() =>
                [
                    .. from record in store.Range(KeyRange.Prefix("m/r/")).KeyValues
                    let value = LoomSerializer.Json<T>().Deserialize(record.Value)
                    from index in map.Indexes
                    from text in index.Select(value)
                    select $"{index.Name}={text ?? NullEntry}",
                ];
            await Wait.UntilAsync(
                () => store.Entries("m").Order().SequenceEqual(Expected().Order()),
                () => $"the entries {string.Join(' ', store.Entries("m"))} to be {string.Join(' ', Expected().Order())}"
            );
            foreach (DrawnIndex<T> index in map.Indexes)
            {
                await index.Having("2").KeysOnceIndexedAsync(index.Name);
                await (index.Sorted ?? index.Having("0")).KeysByIndexAsync(index.Name);
            }

            await CompareAsync(store, map);
            await mirror.EqualsAsync(map);
            Assert.That(compared, Is.GreaterThan(Steps / 4), "most queries have succeeded");

            await map.ExecuteDeleteAsync();
            Assert.That(store.Entries("m"), Is.Empty);
            await StopAsync(last);
        }

        private async Task<IHost> StartAsync(string datacenter, Random random)
        {
            HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(
                new() { EnvironmentName = "Development" }
            );
            builder.Services.AddSingleton(new Random(random.Next()));
            builder.Services.AddLoom().AddMap<Drawn<T>>().Services.UseLoomTestStore(cluster.StartProcess(datacenter));
            IHost host = builder.Build();
            await host.StartAsync();
            return host;
        }

        /// <summary>One server, which is deployed anew three times.</summary>
        private async Task ServeAsync(string datacenter, Random random)
        {
            await Task.Yield();
            for (int version = 0; version < 3; version++)
            {
                IHost host = await StartAsync(datacenter, random);
                ILoomStore store = host.Services.GetRequiredService<ILoomStore>();
                for (int step = 0; step < Steps / 3; step++)
                {
                    await TryAsync(() => WriteAsync(store, MapOf(host), random));
                    await TryAsync(() => step % 3 == 0 ? CompareAsync(store, MapOf(host)) : Task.CompletedTask);
                }

                await StopAsync(host);
            }
        }

        private Task WriteAsync(ILoomStore store, Drawn<T> map, Random random)
        {
            int key = random.Next(Keys);
            int other = (key + 1 + random.Next(Keys - 1)) % Keys;
            T value = make(random.Next(20) is < 16 and var n ? $"e{n}" : null, random.Next(4));
            DrawnIndex<T> index = map.Indexes[random.Next(map.Indexes.Count)];
            return random.Next(10) switch
            {
                0 => map.DeleteAsync(key),
                1 => map.InsertAsync(key, value),
                2 => map.PutAsync(key, value, TimeSpan.FromSeconds(3)),
                3 => map.UpdateAsync(key, old => old is null ? value : make(old.Email, value.Years.Count)),
                4 => index.Having("2").ExecuteDeleteAsync(),
                5 => index.Index.RebuildAsync(),
                6 => store.CommitAsync(async t =>
                {
                    IReadOnlyDictionary<int, T> both = await map.GetManyAsync([key, other]);
                    t.Delete(map, key);
                    await CompareAsync(map, at: null);
                    t.Delete(map, other);
                    both.ToList().ForEach(one => t.Put(map, key + other - one.Key, one.Value));

                    // The index shows the transaction its own writes.
                    await CompareAsync(map, at: null);
                }),
                _ => map.PutAsync(key, value),
            };
        }

        /// <summary>An operator with the command line, a script, the passing of time, and faults.</summary>
        private async Task OperateAsync(Random random)
        {
            await Task.Yield();
            for (int step = 0; step < Steps; step++)
            {
                int key = random.Next(Keys);
                LoomStore store = cluster[cluster.Datacenters[random.Next(3)]];
                T value = make($"e{random.Next(16)}", random.Next(4));
                await TryAsync(() =>
                    random.Next(12) switch
                    {
                        0 => store.DeleteAsync(RecordKey("m", key)),
                        1 => store.DeleteAsync(KeyRange.Prefix("m/r/0000000000000000001")),
                        2 => cluster.AdvanceAsync(TimeSpan.FromSeconds(1)),
                        3 when step % 3 == 0 => ChangeLeaderAsync(),
                        4 => store.Map<int, T>("m").PutAsync(key, value),
                        5 or 6 => store.CorrectAsync(
                            "m",
                            key,
                            Encoding.UTF8.GetString(LoomSerializer.Json<T>().Write(value))
                        ),
                        _ => Task.Delay(5),
                    }
                );
            }
        }

        private Task ChangeLeaderAsync()
        {
            cluster.Cut(cluster.Leader!);
            cluster.Heal();
            return Task.CompletedTask;
        }

        private async Task CompareAsync(ILoomStore store, Drawn<T> map)
        {
            await CompareAsync(map, await store.ReadBarrierAsync());
            Interlocked.Increment(ref compared);
        }

        private static async Task CompareAsync(Drawn<T> map, Revision? at)
        {
            LoomQuery<int, T> At(LoomQuery<int, T> query) => at is { } revision ? query.AtRevision(revision) : query;
            IReadOnlyList<LoomRecord<int, T>> all = (await At(map).WithKeys().ToPageAsync(100)).Items;
            string[] emails = [.. all.Select(record => record.Value.Email).OfType<string>()];
            RequireSame(emails.Distinct().Count(), emails.Length, "unique emails");
            RequireSame(all.Count, await At(map).CountAsync(), "records");
            foreach (DrawnIndex<T> index in map.Indexes)
            {
                foreach (
                    string text in all.SelectMany(record => index.Select(record.Value))
                        .OfType<string>()
                        .Append("2")
                        .Distinct()
                )
                {
                    int[] having =
                    [
                        .. all.Where(record => index.Select(record.Value).Contains(text)).Select(record => record.Key),
                    ];
                    await RequireKeysAsync(having, At(index.Having(text)), index.Name);
                }

                if (index.Sorted is { } sorted)
                {
                    int[] expected =
                    [
                        .. all.OrderBy(record => index.Select(record.Value).Single(), StringComparer.Ordinal)
                            .Select(record => record.Key),
                    ];
                    await RequireKeysAsync(expected, At(sorted), index.Name);
                    await RequireKeysAsync([.. expected.Reverse()], At(sorted.Reverse()), index.Name);
                }
            }
        }

        private static async Task RequireKeysAsync(int[] expected, LoomQuery<int, T> query, string what)
        {
            RequireSame(string.Join(' ', expected), string.Join(' ', await query.KeysAsync()), what);
            RequireSame(expected.Length, await query.CountAsync(), what);
        }

        /// <summary>NUnit would also count a failure in a run of a transaction that is then repeated.</summary>
        private static void RequireSame<TResult>(TResult expected, TResult actual, string what)
        {
            if (!Equals(expected, actual))
            {
                throw new InvalidOperationException($"{what}: expected {expected}, but got {actual}");
            }
        }
    }
}

using System.Linq.Expressions;
using System.Net;
using System.Runtime.CompilerServices;
using System.Text;
using System.Text.Json.Serialization;
using Loom.Raft;
using Loom.Store.Commands;
using Loom.TestNodes;
using Loom.TestSupport;
using NUnit.Framework;
using NUnit.Framework.Constraints;

namespace Loom.Core.Tests.Records;

public sealed record Item(string Name, int Count);

public sealed record User(string? Email, int Age, string Notes = "");

[JsonSerializable(typeof(Item))]
internal sealed partial class ShopJson : JsonSerializerContext;

/// <summary>What the tests of typed records share.</summary>
internal static class Shop
{
    public static RaftException Unknown => new(RaftErrorCode.DeadlineExceeded, "lost", WriteOutcome.Unknown);

    public static Constraint Refused(LoomErrorCode code) =>
        Throws
            .InstanceOf<LoomException>()
            .With.Property(nameof(LoomException.Code))
            .EqualTo(code)
            .And.Property(nameof(LoomException.Outcome))
            .EqualTo(WriteOutcome.NotApplied);

    public static async Task<List<TKey>> KeysAsync<TKey, TValue>(this LoomQuery<TKey, TValue> query)
    {
        List<TKey> keys = [];
        await foreach (LoomRecord<TKey, TValue> record in query.WithKeys())
        {
            keys.Add(record.Key);
        }

        return keys;
    }

    /// <summary>Returns the keys that a query finds, and fails unless this index serves it.</summary>
    public static async Task<List<TKey>> KeysByIndexAsync<TKey, TValue>(
        this LoomQuery<TKey, TValue> query,
        string index
    )
    {
        List<TKey> keys = await query.KeysAsync();
        QueryExplanation run = await query.ExplainAsync();
        Assert.That(run.IndexName, Is.EqualTo(index), run.ToString());
        return keys;
    }

    /// <summary>Waits until an index serves a query, which it does after its build, and returns the keys that it finds.</summary>
    public static async Task<List<TKey>> KeysOnceIndexedAsync<TKey, TValue>(
        this LoomQuery<TKey, TValue> query,
        string index
    )
    {
        await Wait.UntilAsync(async () => (await query.ExplainAsync()).IndexName == index, $"the index {index} serves");
        return await query.KeysByIndexAsync(index);
    }

    /// <summary>Returns the keys that a query finds, and fails unless it has passed over this index.</summary>
    public static async Task<List<TKey>> KeysPassingOverAsync<TKey, TValue>(
        this LoomQuery<TKey, TValue> query,
        string index
    )
    {
        List<TKey> keys = await query.KeysAsync();
        QueryExplanation run = await query.ExplainAsync();
        Assert.That(run.IndexName, Is.Null, run.ToString());
        Assert.That(run.Advice, Does.Contain($"'{index}'"));
        return keys;
    }

    /// <summary>Keeps the records in which a selector has a value. C# has no == for a type parameter or a tuple in a query.</summary>
    public static LoomQuery<TKey, TValue> WhereEqual<TKey, TValue, TBy>(
        this LoomQuery<TKey, TValue> query,
        Expression<Func<TKey, TValue, TBy>> select,
        TBy value
    )
    {
        Expression isEqual = Equal(select.Body, Expression.Constant(value, typeof(TBy)));
        return query.Where(Expression.Lambda<Func<TKey, TValue, bool>>(isEqual, select.Parameters));

        static Expression Equal(Expression left, Expression right) =>
            left.Type.IsAssignableTo(typeof(ITuple))
                ? left
                    .Type.GetFields()
                    .Select(part => Equal(Expression.Field(left, part), Expression.Field(right, part)))
                    .Aggregate(Expression.AndAlso)
            : left.Type == typeof(IPAddress)
                ? Expression.Call(left, nameof(Equals), null, Expression.Convert(right, typeof(object)))
            : Expression.Equal(left, right);
    }

    /// <summary>Keeps the keys from a first one on, and before an end.</summary>
    public static LoomQuery<int, TValue> KeysFrom<TValue>(this LoomQuery<int, TValue> query, int first, int end) =>
        query.Where((key, _) => key >= first && key < end);

    /// <summary>All keys but the version marks of maps, which outlive the records.</summary>
    public static string[] RawKeys(this ILoomStore store, string prefix = "") =>
        [
            .. store
                .Local()
                .Range(new RangeQuery(KeyRange.Prefix(prefix)))
                .KeyValues.Select(p => Encoding.UTF8.GetString(p.Key.Span))
                .Where(key => !key.EndsWith("/.version", StringComparison.Ordinal)),
        ];

    /// <summary>The stored entries of a map, each as <c>index=value</c>.</summary>
    public static string[] Entries(this ILoomStore store, string map) =>
        [
            .. from index in store.Local().IndexesOf(map)
            from entry in store.Local().Range(RawIndexes.EntriesOf(map, index.Id)).KeyValues
            let value = Encoding.UTF8.GetString(index.Definition.Split(entry.Key).Value.Span)
            select $"{index.Name}={value.Split('\0')[0]}",
        ];

    /// <summary>Writes a record as <c>loom map put</c> does.</summary>
    public static Task CorrectAsync(this ILoomStore store, string map, int key, string json) =>
        store.PutAsync(new PutOperation(Encoding.UTF8.GetBytes(RecordKey(map, key)), Encoding.UTF8.GetBytes(json)));

    public static string RecordKey(string map, int key) => $"{map}/r/{key:d20}";

    /// <summary>Moves cluster time, and ends the leases that are due then.</summary>
    public static async Task PassAsync(this LoomStore store, ImmediateNode node, TimeSpan time)
    {
        node.ClusterTime += time.Ticks * 100;
        long[] leases = [.. (await store.Leases.ListAsync()).Ids.Select(id => id.Number).Order()];
        await store.Replica.ProposeAsync(new LeaseExpireCommand(node.Status.Term, leases), CancellationToken.None);
    }

    /// <summary>Runs an action to its end, as a caller that has no part in the running transaction.</summary>
    public static void Outside(Func<Task> action)
    {
        Task running;
        using (ExecutionContext.SuppressFlow())
        {
            running = Task.Run(action);
        }

        running.GetAwaiter().GetResult();
    }

    /// <summary>Runs an action once, right before the next transaction of a process.</summary>
    public static ILoomReplica BeforeFirstTransaction(ILoomStore store, Func<Task> action)
    {
        int calls = 0;
        return OtherProcess.Of(store, call =>
        {
            if (call == nameof(ILoomReplica.TransactAsync) && calls++ == 0)
            {
                action().GetAwaiter().GetResult();
            }
        });
    }
}

/// <summary>A map with two indexes, as one process has it.</summary>
internal sealed class People
{
    public People(ILoomStore store)
    {
        Store = store;
        Map = new LoomMap<int, User>(store, "people");
        ByEmail = Map.AddIndex("email", user => user.Email, unique: true);
        ByAge = Map.AddIndex("age", user => user.Age);
    }

    public ILoomStore Store { get; }

    public LoomMap<int, User> Map { get; }

    public LoomIndex ByEmail { get; }

    public LoomIndex ByAge { get; }

    public LoomQuery<int, User> InAgeOrder => Map.OrderBy(user => user.Age);

    /// <summary>Those who have an email, in its order.</summary>
    public LoomQuery<int, User> InEmailOrder => Map.Where(user => user.Email != null).OrderBy(user => user.Email);

    public LoomQuery<int, User> WithAge(int age) => Map.Where(user => user.Age == age);

    public LoomQuery<int, User> WithEmail(string email) => Map.Where(user => user.Email == email);

    /// <summary>The key "n" is 1. The records 10 to 50 have the age 1.</summary>
    public static async Task<People> FillAsync(ILoomStore store)
    {
        People people = new(store);
        await store.PutAsync("n", 1);
        for (int key = 10; key <= 50; key += 10)
        {
            await people.Map.PutAsync(key, new User($"u{key}", 1, new string('x', key == 30 ? 600 : 0)));
        }

        return people;
    }
}

/// <summary>The same store as another process has it: with its own queues, leases and blocks of ids.</summary>
internal sealed class OtherProcess(ILoomStore store, Action<string>? before) : ForwardingStore(store.Local())
{
    /// <summary>If not 0, a range read returns the keys as of this revision, until the next barrier or transaction.</summary>
    public long BehindAt { get; set; }

    public static ILoomReplica Of(ILoomStore store, Action<string>? before = null) => new OtherProcess(store, before);

    public override RangeResult Range(RangeQuery query) => AsIfBehind(base.Range(Behind(query)));

    public override async ValueTask<RangeResult> RangeAsync(
        RangeQuery query,
        ReadConsistency consistency,
        CancellationToken cancellationToken = default
    ) => AsIfBehind(await base.RangeAsync(Behind(query), consistency, cancellationToken));

    protected override void OnCall(string name)
    {
        before?.Invoke(name);
        if (name is nameof(ReadBarrierAsync) or nameof(TransactAsync))
        {
            BehindAt = 0;
        }
    }

    private RangeQuery Behind(RangeQuery query) =>
        BehindAt == 0 ? query : query with { Revision = new Revision(BehindAt) };

    private RangeResult AsIfBehind(RangeResult result) =>
        BehindAt == 0 ? result : result with { Revision = new Revision(BehindAt) };
}

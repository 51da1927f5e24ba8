using System.Collections.Concurrent;
using System.Linq.Expressions;
using System.Text.Json;
using NUnit.Framework;

namespace Loom.Core.Tests.Shapes;

/// <summary>One version of an application. Whatever its class looks like, each record stands for a number from 0 to 2.</summary>
internal interface IRelease
{
    IServer Start(ILoomStore store);
}

/// <summary>A running process of a release. It names records by the numbers 0 to 2 too.</summary>
internal interface IServer
{
    Task PutAsync(int id, int number);

    /// <summary>Reads a record, and stores the next number in it.</summary>
    Task StepAsync(int id);

    Task<int?> GetAsync(int id);

    Task BuildIndexAsync();

    /// <summary>Counts the records with a number, by an index if the release has one.</summary>
    Task<long> CountAsync(int number);

    Task FeedAsync(ConcurrentDictionary<int, int> target, SubscriptionOptions options, CancellationToken stop);
}

internal sealed record Release<TKey, T>(Func<int, TKey> KeyOf, Func<int, T> Make, Expression<Func<T, int>> Read)
    : IRelease
    where TKey : notnull
{
    public ILoomSerializer<T> Serializer { get; init; } = LoomSerializer.Json<T>();

    public bool HasIndex { get; init; } = true;

    public Action<LoomMap<TKey, T>>? Configure { get; init; }

    public Release<TKey, T> With(JsonSerializerOptions options) =>
        this with
        {
            Serializer = LoomSerializer.Json<T>(options),
        };

    public Release<TKey, T> Packed() => Unindexed() with { Serializer = LoomSerializer.MessagePack<T>() };

    public Release<TKey, T> Unindexed() => this with { HasIndex = false };

    /// <summary>Follows the advice to keep the old class, and to convert its records.</summary>
    public Release<TKey, T> Converting<TOld>(Release<TKey, TOld> old) =>
        Unindexed() with
        {
            Configure = map =>
            {
                Func<TOld, int> readOld = old.Read.Compile();
                Func<T, int> read = Read.Compile();
                map.SetVersion(2);
                map.ReadVersion(1, old.Serializer, value => Make(readOld(value)));
                map.KeepWritingVersion(1, old.Serializer, value => old.Make(read(value)));
            },
        };

    public IServer Start(ILoomStore store)
    {
        LoomMap<TKey, T> map = new(store, "m", Serializer);
        Configure?.Invoke(map);
        return new Server(this, map);
    }

    private sealed class Server(Release<TKey, T> release, LoomMap<TKey, T> map)
        : LoomSubscription<TKey, T>(map, "feed"),
            IServer
    {
        private readonly LoomMap<TKey, T> map = map;
        private readonly Func<T, int> read = release.Read.Compile();
        private readonly LoomIndex? index = release.HasIndex ? map.AddIndex($"{Guid.NewGuid():N}", release.Read) : null;
        private ConcurrentDictionary<int, int> rows = [];

        public Task PutAsync(int id, int number) => map.PutAsync(release.KeyOf(id), release.Make(number));

        public Task StepAsync(int id) => map.UpdateAsync(release.KeyOf(id), old => release.Make((read(old!) + 1) % 3));

        public async Task<int?> GetAsync(int id) =>
            await map.GetRecordAsync(release.KeyOf(id)) is { } found ? read(found.Value) : null;

        public Task BuildIndexAsync() => index?.RebuildAsync() ?? Task.CompletedTask;

        public async Task<long> CountAsync(int number)
        {
            if (index is null)
            {
                return await map.AsAsyncEnumerable().CountAsync(one => read(one) == number);
            }

            Expression isEqual = Expression.Equal(release.Read.Body, Expression.Constant(number));
            LoomQuery<TKey, T> query = map.Where(Expression.Lambda<Func<T, bool>>(isEqual, release.Read.Parameters));
            Assert.That((await query.ExplainAsync()).IndexName, Is.Not.Null);
            return await query.CountAsync();
        }

        public Task FeedAsync(
            ConcurrentDictionary<int, int> target,
            SubscriptionOptions options,
            CancellationToken stop
        )
        {
            rows = target;
            return RunAsync(options, stop);
        }

        public override Task<string?> GetPositionAsync(CancellationToken cancellationToken) =>
            Task.FromResult<string?>(PositionNotKept);

        public override Task BeginCopyAsync(SubscriptionBatch<TKey, T> batch, CancellationToken cancellationToken)
        {
            rows.Clear();
            return Task.CompletedTask;
        }

        public override Task HandleAsync(SubscriptionBatch<TKey, T> batch, CancellationToken cancellationToken)
        {
            foreach (LoomChange<TKey, T> change in batch.Changes)
            {
                rows[Enumerable.Range(0, 3).Single(id => release.KeyOf(id).Equals(change.Key))] = read(change.Value!);
            }

            return Task.CompletedTask;
        }
    }
}

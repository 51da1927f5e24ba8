using Loom.Core.Model;
using Loom.Core.Records;
using Loom.TestSupport;

namespace Loom.Scenarios.Typed;

/// <summary>Drops and defines the indexes of <see cref="SignUps"/>, while both versions of the application run.</summary>
internal sealed class IndexOperator(ILoomStore store, string map)
{
    private readonly MapKeys keys = new(map);
    private int version = 1;

    /// <summary>Adds the old users, and builds the index of version 1. The processes of version 2 define their own.</summary>
    public async Task PrepareAsync()
    {
        Dictionary<User, int> ids = SignUps.OldUsers.ToDictionary(id => SignUps.OldUser(id));
        await new LoomMap<int, User>(store, map).LoadAsync(ids.Keys, user => ids[user]);
        await DefineAsync();
        await IndexChecker.UntilBuiltAsync(store, keys);
    }

    /// <summary>
    /// Drops the indexes of one version, as the end of a deployment does, and defines them again, as a rollback does. The
    /// versions take turns. It returns when the build begins, so that the next fault meets the build.
    /// </summary>
    public async Task RollBackAsync()
    {
        // The unique index of the other version is then all that keeps the users apart.
        await IndexChecker.UntilBuiltAsync(store, keys);

        version = version == 1 ? 2 : 1;
        await store.ApplyAsync([.. Indexes().Select(index => IndexOperation.Of(IndexAction.Drop, keys, index.Id))]);
        await DefineAsync();
    }

    private Task DefineAsync() =>
        store.ApplyAsync([.. Indexes().Select(index => IndexOperation.Define(keys, index.Definition))]);

    private IReadOnlyList<IndexLayout> Indexes() => new SignUps(new(store, map, version, Anomaly.None)).Indexes.All;
}

using Loom.AspNetCore.Records;
using Loom.Core.Model;
using Loom.Core.Records;
using Loom.Platform;
using Loom.Server.Errors;

namespace Loom.Server.Cli.Maps;

/// <summary>One run of a command on one map, with the reads that these commands share.</summary>
internal sealed class MapSession(CommandSession session, string name)
{
    private const int FirstStepKeys = 256;

    public CommandSession Session => session;

    public string Name => name;

    public MapKeys Keys { get; } = new(name);

    public CancellationToken Token => session.CancellationToken;

    public Task<MapState> ReadStateAsync() =>
        session.Client.ReadAsync(store => MapState.ReadAsync(store, Keys, ReadConsistency.Linearizable, Token));

    /// <summary>
    /// Reads the map's state as <see cref="ReadStateAsync"/> does, but throws if the map has no records, indexes
    /// or shape. A mistyped name must not look like an empty map.
    /// </summary>
    public async Task<MapState> RequireStateAsync() =>
        await ReadStateAsync() is { Exists: true } state
            ? state
            : throw new CommandException(
                ExitCode.NotFound,
                $"the map {name} has no records and no indexes",
                "loom map list shows the maps"
            );

    /// <summary>Throws if the map is a table of EF Core. A command calls it before it changes the shape.</summary>
    public async Task RequireNoTableAsync()
    {
        try
        {
            if (MapKeys.MayBeTable(Keys.Name.Span) && (await ReadStateAsync()).IsTable)
            {
                throw Session.Client.Translate(Refusals.OfTable(Keys.Name), write: true);
            }
        }
        catch (CommandException refusal) when (refusal.Code == LoomError.NameOf(LoomErrorCode.PermissionDenied))
        {
            // A user with rights to only some records may not see the shape. The store still refuses the write.
        }
    }

    /// <summary>
    /// Reads the record with a key that the user has written. The text may mean several stored keys, as <c>42</c> can
    /// be a number or a string, and exactly one of them must exist.
    /// </summary>
    /// <exception cref="CommandException">No such record exists, or several do.</exception>
    public async Task<KeyValue> RequireRecordAsync(string key, Revision at = default) =>
        await FindRecordAsync(key, at)
        ?? throw new CommandException(
            ExitCode.NotFound,
            $"the map {name} has no record {key}",
            $"loom map records {ShellWord.Of(name)} shows the keys; put single quotes around a key that has double ones"
        );

    /// <summary>Reads a record as <see cref="RequireRecordAsync"/> does, but returns null if there is none.</summary>
    public async Task<KeyValue?> FindRecordAsync(string key, Revision at = default)
    {
        RangeQuery[] queries =
        [
            .. RecordKeyText
                .Readings(key)
                .Select(id => new RangeQuery(KeyRange.Single(Keys.Record(id))) { Revision = at }),
        ];
        RangeResult[] read = await session.Client.ReadAsync(store =>
            RangeBatch.ReadAsync(store, queries, ReadConsistency.Linearizable, Token).AsTask()
        );
        KeyValue[] found = [.. read.SelectMany(one => one.KeyValues)];
        return found switch
        {
            [KeyValue only] => only,
            [] => null,
            _ => throw CommandException.Usage(
                $"the key {key} can mean {found.Length} records of the map {name}, and nothing was changed",
                $"write {string.Join(" or ", found.Select(ExactKeyOf))}"
            ),
        };
    }

    /// <summary>
    /// Finds an index by its name or its id. While a deployment changes an index, two indexes have the same name, and
    /// the user must give the id.
    /// </summary>
    public StoredIndex RequireIndex(MapState state, string index)
    {
        StoredIndex[] found = [.. state.Indexes.Where(one => one.Name == index || one.Id == index)];
        return found switch
        {
            [StoredIndex only] => only,
            [] => throw new CommandException(
                ExitCode.NotFound,
                $"the map {name} has no index {index}",
                $"loom map indexes {ShellWord.Of(name)} shows its indexes"
            ),
            _ => throw CommandException.Usage(
                $"the map {name} has {found.Length} indexes named {index}, from different versions of the application",
                $"write {string.Join(" or ", found.Select(one => $"{one.Id} ({one.Definition})"))}"
            ),
        };
    }

    /// <summary>Reads a range of any size at one revision, in steps of bounded memory.</summary>
    public IAsyncEnumerable<KeyValue> ScanAsync(ILoomStore store, KeyRange range, Revision revision) =>
        Scan.PairsAsync(new Reader(store), new RangeQuery(range) { Revision = revision, Limit = FirstStepKeys }, Token);

    public string KeyOf(ReadOnlyMemory<byte> record) => RecordKeyText.Show(Keys.IdOf(record).Span);

    /// <summary>Applies a write only if the record still has the revision that the operator has read.</summary>
    /// <returns>The revision of the write.</returns>
    public async Task<Revision> WriteIfUnchangedAsync(KeyValue record, long revision, Operation write)
    {
        Transaction transaction = new([Conditions.ModRevision(record.Key) == revision], [write], []);
        TransactionResult result = await session.Client.WriteAsync(store =>
            store.TransactAsync(transaction, null, Token)
        );
        string key = KeyOf(record.Key);
        return result.Succeeded ? result.Revision : throw Changed(key, revision);
    }

    /// <summary>Replaces the shape that the command has read, or drops it if <paramref name="next"/> is empty.</summary>
    public async Task<Revision> ReplaceShapeAsync(
        ReadOnlyMemory<byte> old,
        ReadOnlyMemory<byte> next,
        bool onlyIfEmpty = false
    )
    {
        Compare[] conditions = onlyIfEmpty ? [new(Keys.Records, CompareTarget.Count, CompareOperator.Equal)] : [];
        Transaction replace = StoredShape.Replace(Keys, old, next) with { Compares = conditions };
        await session.Client.WriteAsync(store => store.TransactAsync(replace, null, Token));

        // The store does not report that another writer came first, so only a read tells.
        MapState now = await ReadStateAsync();
        return now.Shape.Span.SequenceEqual(next.Span)
            ? now.Revision
            : throw new CommandException(
                ExitCode.CompareFailed,
                $"an application has written the map {name} meanwhile, so its shape is not the intended one; this command has changed no record",
                "run the command again"
            );
    }

    /// <summary>
    /// Makes each later write of the map read its old record. Otherwise a running application would overwrite records of a later
    /// version, and drop the members that its class does not know.
    /// </summary>
    public Task<TransactionResult> RequireReadsAsync() =>
        session.Client.WriteAsync(store =>
            store.TransactAsync(
                new Transaction(
                    [new VersionKey("").IsUnchanged(Keys.Version)],
                    [],
                    [VersionKey.RequireReads(Keys.Version)]
                ),
                null,
                Token
            )
        );

    public CommandException Changed(string key, long revision) =>
        new(
            ExitCode.CompareFailed,
            $"the record {key} does not have revision {revision} now, and nothing was changed",
            $"read it again, and start from what it holds now: loom map get {ShellWord.Of(name)} {ShellWord.Of(key)}"
        );

    private string ExactKeyOf(KeyValue record) => ShellWord.Of(RecordKeyText.ShowQuoted(Keys.IdOf(record.Key).Span));
}

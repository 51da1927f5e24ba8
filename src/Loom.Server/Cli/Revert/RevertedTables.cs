using System.Text.Json;
using Loom.AspNetCore.Records;
using Loom.Core.Model;
using Loom.Core.Records;
using Loom.Core.Shapes;
using Loom.Server.Cli.Shell;
using Loom.Store.Mvcc;

namespace Loom.Server.Cli.Revert;

/// <summary>Keeps the rules of EF Core's tables during a revert (rule X10).</summary>
/// <remarks>
/// Whole transactions are not enough for a foreign key: a right transaction may have deleted the parent of a row that
/// comes back, and share no key with the mistake. So this compares the plan with the present rows. It also says which
/// write must wait for which, so that the keys hold after each step, and after a step that is refused.
/// </remarks>
internal sealed class RevertedTables(Mistake mistake, ILoomStore store, CancellationToken token)
{
    private readonly Dictionary<ReadOnlyMemory<byte>, TouchedKey> rows = new(KeyEquality.Instance);

    // The mod revision of the key NAME/.table of each table that is written, by the prefix of its records.
    private readonly Dictionary<ReadOnlyMemory<byte>, (MapKeys Map, long Defined)> written = new(KeyEquality.Instance);
    private readonly Dictionary<TouchedKey, List<TouchedKey>> earlier = [];
    private readonly Dictionary<TouchedKey, List<ReadOnlyMemory<byte>>> parents = [];

    // For each foreign key, the values that the revert takes away from its parent, and the writes that do so.
    private readonly Dictionary<ForeignKey, Dictionary<ReadOnlyMemory<byte>, TouchedKey>> removed = [];

    /// <summary>Whether the revert writes a row of a table.</summary>
    public bool HasRows => written.Count > 0;

    /// <summary>Whether the revert removes rows to which an application could refer meanwhile.</summary>
    public bool RemovesParents => removed.Count > 0;

    /// <summary>How many rows would break a rule of their table after the revert.</summary>
    public long Faults { get; private set; }

    /// <summary>The first of those faults as text for the operator, with the prefix of its database.</summary>
    public (string Text, string Database)? FirstFault { get; private set; }

    /// <summary>Returns the written tables that an application has defined again since a revision.</summary>
    public IEnumerable<MapKeys> DefinedSince(long revision) =>
        written
            .Values.Where(one => one.Defined > revision)
            .Select(one => one.Map)
            .OrderBy(map => map.Name, ByteOrder.Instance);

    /// <summary>Checks the planned writes against the tables that they touch.</summary>
    public async Task CheckAsync(IEnumerable<TouchedKey> writes)
    {
        ILookup<string, TouchedKey> byMap = writes.ToLookup(key => MapOf(key.Key));
        foreach (
            IGrouping<string, string> maps in byMap
                .Select(one => one.Key)
                .Where(map => map.Length > 0)
                .GroupBy(ForeignKey.DatabaseOf)
        )
        {
            if (await TryReadShapesAsync(maps.Key) is not { } shapes)
            {
                continue;
            }

            Dictionary<string, MapShape> tables = ForeignKey.TablesIn(shapes);
            foreach (string table in maps.Where(tables.ContainsKey))
            {
                await AddTableAsync(new(table), tables[table], byMap[table], shapes.Revision);
            }

            foreach (ForeignKey key in ForeignKey.Between(tables))
            {
                await CheckAsync(
                    key,
                    byMap[KeyText.Of(key.Child.Name)],
                    byMap[KeyText.Of(key.Parent.Name)],
                    shapes.Revision
                );
            }
        }
    }

    /// <summary>Sorts groups so that each comes after those that it waits for. Those that wait in a circle come last.</summary>
    public void Sort(List<TouchedKey[]> groups)
    {
        if (earlier.Count == 0)
        {
            return;
        }

        Dictionary<TouchedKey, TouchedKey[]> groupOf = groups
            .SelectMany(group => group, (group, key) => (key, group))
            .ToDictionary();
        (TouchedKey[] First, TouchedKey[] Then)[] edges =
        [
            .. from one in earlier
            from first in one.Value
            where groupOf[first] != groupOf[one.Key]
            select (groupOf[first], groupOf[one.Key]),
        ];
        ILookup<TouchedKey[], TouchedKey[]> waiting = edges.ToLookup(edge => edge.First, edge => edge.Then);
        Dictionary<TouchedKey[], int> waits = edges.CountBy(edge => edge.Then).ToDictionary();
        List<TouchedKey[]> sorted = groups.FindAll(group => !waits.ContainsKey(group));
        for (int i = 0; i < sorted.Count; i++)
        {
            foreach (TouchedKey[] next in waiting[sorted[i]])
            {
                if (--waits[next] == 0)
                {
                    sorted.Add(next);
                }
            }
        }

        sorted.AddRange(groups.Where(group => waits.GetValueOrDefault(group) > 0));
        groups.Clear();
        groups.AddRange(sorted);
    }

    /// <summary>Returns whether a transaction of these keys needs a write that is neither among them nor applied.</summary>
    public bool MustWait(TouchedKey[] keys)
    {
        HashSet<TouchedKey> own = earlier.Count == 0 ? [] : [.. keys];
        return own.Any(key =>
            earlier.GetValueOrDefault(key)?.Exists(one => !one.IsWritten && !own.Contains(one)) == true
        );
    }

    /// <summary>
    /// Returns the conditions that a transaction of these keys needs: each table is still defined as it was checked, which
    /// also lets the write pass the store's guard, and the parents of its rows still exist.
    /// </summary>
    public IEnumerable<Compare> ConditionsOf(TouchedKey[] keys)
    {
        if (!HasRows)
        {
            return [];
        }

        IEnumerable<Compare> tables = keys.Select(key => MapKeys.RecordPrefixOf(key.Key))
            .Distinct(KeyEquality.Instance)
            .Where(written.ContainsKey)
            .Select(prefix => Conditions.ModRevision(written[prefix].Map.Table) == written[prefix].Defined);
        IEnumerable<ReadOnlyMemory<byte>> needed = keys.SelectMany(key => parents.GetValueOrDefault(key) ?? [])
            .Except(keys.Select(key => key.Key), KeyEquality.Instance);
        return tables.Concat(needed.Select(key => Conditions.Exists(key)));
    }

    /// <summary>Finds a row that an application has made refer to one which the revert has then removed, or returns null.</summary>
    public async Task<string?> FindNewOrphanAsync()
    {
        foreach ((ForeignKey key, Dictionary<ReadOnlyMemory<byte>, TouchedKey> gone) in removed)
        {
            Revision now = await store.ReadBarrierAsync(token);
            await foreach (KeyValue row in ForeignKey.RowsAsync(store, key.Child, now, token))
            {
                if (key.ValueInChild(row.Value) is { } value && gone.GetValueOrDefault(value) is { IsWritten: true })
                {
                    return Orphan(key, row.Key);
                }
            }
        }

        return null;
    }

    /// <summary>Returns the map of a key that may be a row of a table, or else an empty text.</summary>
    private static string MapOf(ReadOnlyMemory<byte> key) =>
        MapKeys.PartOf(key.Span, out int length) == MapPart.Record
        && MapKeys.MayBeTable(key.Span[..length])
        && MapKeys.IsName(key[..length])
            ? KeyText.Of(key[..length])
            : "";

    private static string Row(MapKeys table, ReadOnlyMemory<byte> key) =>
        $"the row {RecordKeyText.Show(table.IdOf(key).Span)} of {DataWriter.Printable(table.Name)}";

    private static string Orphan(ForeignKey key, ReadOnlyMemory<byte> row) =>
        $"{Row(key.Child, row)}, without its parent in {DataWriter.Printable(key.Parent.Name)} ({DataWriter.Printable(KeyText.Bytes(key.Name))})";

    private static void Add<T>(Dictionary<TouchedKey, List<T>> lists, TouchedKey key, T item)
    {
        if (!lists.TryAdd(key, [item]))
        {
            lists[key].Add(item);
        }
    }

    /// <summary>Returns the first of these columns that a row stores as null, or null if there is none.</summary>
    private static string? FindNull(ReadOnlyMemory<byte> row, string[] columns)
    {
        try
        {
            using JsonDocument json = JsonDocument.Parse(row, new() { MaxDepth = RecordJson.MaxDepth });
            return json.RootElement.ValueKind != JsonValueKind.Object
                ? columns[0]
                : Array.Find(columns, one =>
                    json.RootElement.TryGetProperty(one, out JsonElement value) && value.ValueKind == JsonValueKind.Null
                );
        }
        catch (JsonException)
        {
            return columns[0];
        }
    }

    private async Task<RangeResult?> TryReadShapesAsync(string database)
    {
        try
        {
            return await store.RangeAsync(
                StoredShape.Query(KeyRange.Prefix(database)),
                ReadConsistency.Linearizable,
                token
            );
        }
        catch (LoomException refusal) when (refusal.Code == LoomErrorCode.PermissionDenied)
        {
            // This user cannot check foreign keys. So its writes get no condition, and the store refuses those of a table.
            return null;
        }
    }

    private async Task AddTableAsync(MapKeys table, MapShape shape, IEnumerable<TouchedKey> writes, Revision at)
    {
        RangeQuery query = new(KeyRange.Single(table.Table)) { Revision = at };
        RangeResult mark = await store.RangeAsync(query, ReadConsistency.Local, token);
        written[table.Record([])] = (table, mark.KeyValues is [KeyValue only] ? only.ModRevision.Number : 0);

        // An old row may be from before a column became required.
        string[] required = [.. shape.Table!.RequiredColumns()];
        foreach (TouchedKey key in writes)
        {
            rows[key.Key] = key;
            if (
                required.Length > 0
                && key.Action != RevertAction.Delete
                && FindNull(GoodRow(key), required) is { } column
            )
            {
                AddFault(
                    table,
                    $"{Row(table, key.Key)}, without the required column {DataWriter.Printable(KeyText.Bytes(column))}"
                );
            }
        }
    }

    private async Task CheckAsync(
        ForeignKey key,
        IEnumerable<TouchedKey> children,
        IEnumerable<TouchedKey> parentRows,
        Revision at
    )
    {
        Dictionary<ReadOnlyMemory<byte>, TouchedKey> put = new(KeyEquality.Instance);
        foreach (TouchedKey parent in parentRows.Where(one => one.Action != RevertAction.Delete))
        {
            if (key.ValueInParent(parent.Key, key.RefersToId ? default : GoodRow(parent)) is { } value)
            {
                put[value] = parent;
            }
        }

        await CheckParentsAsync(key, children, put, at);
        Dictionary<ReadOnlyMemory<byte>, TouchedKey> gone = await FindRemovedAsync(key, parentRows, put, at);
        if (gone.Count > 0)
        {
            removed[key] = gone;
            await CheckChildrenAsync(key, gone, at);
        }
    }

    /// <summary>Finds a parent for each row that the revert puts: one that it puts too, or one that it leaves alone.</summary>
    private async Task CheckParentsAsync(
        ForeignKey key,
        IEnumerable<TouchedKey> children,
        Dictionary<ReadOnlyMemory<byte>, TouchedKey> put,
        Revision at
    )
    {
        (TouchedKey Child, byte[] Value)[] references =
        [
            .. from child in children
            where child.Action != RevertAction.Delete
            let value = key.ValueInChild(GoodRow(child))
            where value is not null
            select (child, value),
        ];
        IEnumerable<byte[]> others = references.Select(one => one.Value).Where(value => !put.ContainsKey(value));
        Dictionary<ReadOnlyMemory<byte>, ReadOnlyMemory<byte>> present = (
            await key.FindParentsAsync(store, others, at, _ => true, token)
        )!;
        foreach ((TouchedKey child, byte[] value) in references)
        {
            if (put.TryGetValue(value, out TouchedKey? parent))
            {
                Add(parents, child, parent.Key);
                if (parent.Action == RevertAction.Restore || !key.RefersToId)
                {
                    Add(earlier, child, parent);
                }
            }
            else if (present.TryGetValue(value, out ReadOnlyMemory<byte> row) && !rows.ContainsKey(row))
            {
                Add(parents, child, row);
            }
            else
            {
                AddFault(key.Child, Orphan(key, child.Key));
            }
        }
    }

    /// <summary>Returns the values that rows of the parent have now, and that no row has after the revert.</summary>
    private async Task<Dictionary<ReadOnlyMemory<byte>, TouchedKey>> FindRemovedAsync(
        ForeignKey key,
        IEnumerable<TouchedKey> parentRows,
        Dictionary<ReadOnlyMemory<byte>, TouchedKey> put,
        Revision at
    )
    {
        Dictionary<ReadOnlyMemory<byte>, TouchedKey> gone = new(KeyEquality.Instance);
        if (key.RefersToId)
        {
            foreach (TouchedKey parent in parentRows.Where(one => one.Action == RevertAction.Delete))
            {
                gone[key.Parent.IdOf(parent.Key)] = parent;
            }
        }
        else if (parentRows.Any(one => one.Action != RevertAction.Restore))
        {
            await foreach (KeyValue row in ForeignKey.RowsAsync(store, key.Parent, at, token))
            {
                if (
                    rows.TryGetValue(row.Key, out TouchedKey? parent)
                    && key.ValueInParent(row.Key, row.Value) is { } value
                    && !put.ContainsKey(value)
                )
                {
                    gone[value] = parent;
                }
            }
        }

        return gone;
    }

    /// <summary>Makes sure that the revert first writes each row which now refers to a value that it removes.</summary>
    private async Task CheckChildrenAsync(
        ForeignKey key,
        Dictionary<ReadOnlyMemory<byte>, TouchedKey> gone,
        Revision at
    )
    {
        await foreach (KeyValue row in ForeignKey.RowsAsync(store, key.Child, at, token))
        {
            if (key.ValueInChild(row.Value) is not { } value || !gone.TryGetValue(value, out TouchedKey? parent))
            {
                continue;
            }

            if (rows.TryGetValue(row.Key, out TouchedKey? child))
            {
                Add(earlier, parent, child);
            }
            else
            {
                AddFault(key.Child, Orphan(key, row.Key));
            }
        }
    }

    private ReadOnlyMemory<byte> GoodRow(TouchedKey key) => mistake.Values.Read(key.GoodValue);

    private void AddFault(MapKeys table, string text)
    {
        Faults++;
        FirstFault ??= (text, ForeignKey.DatabaseOf(KeyText.Of(table.Name)));
    }
}

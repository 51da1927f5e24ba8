using System.Text;
using Loom.Core.Model;
using Loom.Core.Records;
using Loom.Core.Shapes;
using Loom.Store.Mvcc;

namespace Loom.AspNetCore.Records;

/// <summary>A foreign key between two tables of EF Core, as their stored shapes describe it. One thread may use it.</summary>
/// <remarks>
/// Its value in a row has the encoding of a record's key. So two spellings of one number or time are equal, and a value
/// that refers to a primary key is the id of that row.
/// </remarks>
internal sealed class ForeignKey
{
    private const int KeysAtOnce = 256;

    private readonly Evaluator evaluator = new();
    private readonly Term[] childColumns;
    private readonly Term[] parentColumns;

    private ForeignKey(
        ReferenceShape reference,
        MapKeys child,
        MapShape childShape,
        MapKeys parent,
        MapShape parentShape
    )
    {
        Name = reference.Name;
        Child = child;
        Parent = parent;
        string[] keyForms = parentShape.Key.Types[0].Forms[^1].Split(", ");
        RefersToId =
            reference.ParentColumns.SequenceEqual(parentShape.Table!.Key)
            && keyForms.Length == reference.ParentColumns.Length;
        string[] forms = RefersToId ? keyForms : [.. reference.ParentColumns.Select(one => FormOf(parentShape, one))];
        childColumns = [.. reference.Columns.Zip(forms, (column, form) => TermOf(childShape, column, form))];
        parentColumns = [.. reference.ParentColumns.Zip(forms, (column, form) => TermOf(parentShape, column, form))];
    }

    public string Name { get; }

    /// <summary>The table that has the foreign key.</summary>
    public MapKeys Child { get; }

    /// <summary>The table that it refers to.</summary>
    public MapKeys Parent { get; }

    /// <summary>Whether it refers to the primary key, and not to an alternate key.</summary>
    public bool RefersToId { get; }

    /// <summary>Parses the shapes of the tables among the result of a <see cref="StoredShape.Query"/>, by their maps.</summary>
    public static Dictionary<string, MapShape> TablesIn(RangeResult shapes)
    {
        Dictionary<string, MapShape> tables = [];
        foreach (KeyValue pair in shapes.KeyValues.Where(pair => StoredShape.IsOfTable(pair.Value.Span)))
        {
            if (MapKeys.MayBeTable(pair.Key.Span) && MapShape.Read(pair.Value.Span) is { Table: not null } shape)
            {
                tables[KeyText.Of(pair.Key)] = shape;
            }
        }

        return tables;
    }

    /// <summary>Returns the start of the names of all tables in the same database, with its slash.</summary>
    public static string DatabaseOf(string table) => table[..(table.IndexOf('/', StringComparison.Ordinal) + 1)];

    /// <summary>Returns the foreign keys between these tables.</summary>
    public static IEnumerable<ForeignKey> Between(Dictionary<string, MapShape> tables) =>
        from child in tables
        from reference in child.Value.Table!.References ?? []
        where reference is not null
        let parent = DatabaseOf(child.Key) + reference.Parent
        where tables.ContainsKey(parent)
        select new ForeignKey(reference, new(child.Key), child.Value, new(parent), tables[parent]);

    /// <summary>Returns the value by which a row of the child refers to its parent, or null if it refers to none.</summary>
    public byte[]? ValueInChild(ReadOnlyMemory<byte> row) => ValueOf(childColumns, row);

    /// <summary>Returns the value by which children refer to a row of the parent.</summary>
    public byte[]? ValueInParent(ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> row) =>
        RefersToId ? Parent.IdOf(key).ToArray() : ValueOf(parentColumns, row);

    /// <summary>Reads all rows of a table at a revision, in steps of bounded memory.</summary>
    public static IAsyncEnumerable<KeyValue> RowsAsync(
        ILoomStore store,
        MapKeys table,
        Revision at,
        CancellationToken token
    ) => Scan.PairsAsync(new Reader(store), new RangeQuery(table.Records) { Revision = at, Limit = KeysAtOnce }, token);

    /// <summary>Finds the key of the parent's row for each value that has one.</summary>
    /// <param name="store">The store.</param>
    /// <param name="values">The values, as <see cref="ValueInChild"/> returns them.</param>
    /// <param name="at">The revision to read.</param>
    /// <param name="mayRead">Is asked before each row of a search for an alternate key, which reads the whole parent.</param>
    /// <param name="token">Stops the reading.</param>
    /// <returns>The keys by their values, or null if <paramref name="mayRead"/> has ended the search.</returns>
    public async Task<Dictionary<ReadOnlyMemory<byte>, ReadOnlyMemory<byte>>?> FindParentsAsync(
        ILoomStore store,
        IEnumerable<byte[]> values,
        Revision at,
        Func<KeyValue, bool> mayRead,
        CancellationToken token
    )
    {
        HashSet<ReadOnlyMemory<byte>> wanted = new(
            values.Select(one => (ReadOnlyMemory<byte>)one),
            KeyEquality.Instance
        );
        Dictionary<ReadOnlyMemory<byte>, ReadOnlyMemory<byte>> found = new(KeyEquality.Instance);
        if (RefersToId || wanted.Count == 0)
        {
            foreach (ReadOnlyMemory<byte>[] ids in wanted.Chunk(KeysAtOnce))
            {
                RangeQuery[] queries =
                [
                    .. ids.Select(id => new RangeQuery(KeyRange.Single(Parent.Record(id.Span)))
                    {
                        Revision = at,
                        KeysOnly = true,
                    }),
                ];
                RangeResult[] read = await RangeBatch.ReadAsync(store, queries, ReadConsistency.Local, token);
                foreach (KeyValue row in read.SelectMany(one => one.KeyValues))
                {
                    ReadOnlyMemory<byte> key = row.Key.ToArray();
                    found[Parent.IdOf(key)] = key;
                }
            }

            return found;
        }

        await foreach (KeyValue row in RowsAsync(store, Parent, at, token))
        {
            if (!mayRead(row))
            {
                return null;
            }

            if (ValueInParent(row.Key, row.Value) is { } value && wanted.Contains(value))
            {
                found[value] = row.Key.ToArray();
            }

            if (found.Count == wanted.Count)
            {
                break;
            }
        }

        return found;
    }

    private static MemberShape? ColumnOf(MapShape table, string name) =>
        table.Versions.GetValueOrDefault(1)?.Types[0].Members?.FirstOrDefault(one => one.Name == name);

    private static string FormOf(MapShape table, string column)
    {
        string stored = ColumnOf(table, column) is { Type: { } type }
            ? table.Versions[1].Types[type].Forms[^1].TrimEnd('?')
            : "";
        return stored == ShapeForms.EnumByNumber ? KeyForms.Integer : QueryPlace.KeyFormOf(stored) ?? KeyForms.String;
    }

    /// <summary>Returns the term that reads a column. A row that is older than the column has its default.</summary>
    private static Term TermOf(MapShape table, string column, string form)
    {
        Term member = new(TermKind.Member, new Term(TermKind.Record))
        {
            Name = column,
            Value = ColumnOf(table, column)?.Default is { } json
                ? Scalar.OfJson(Encoding.UTF8.GetBytes(json))
                : Scalar.Null,
        };
        return new(TermKind.Read, member) { Form = form };
    }

    private byte[]? ValueOf(Term[] columns, ReadOnlyMemory<byte> row)
    {
        try
        {
            evaluator.Load(default, row);
            byte[]? all = null;
            foreach (Term column in columns)
            {
                Scalar part = evaluator.Evaluate(column);
                if (part.IsNull)
                {
                    return null;
                }

                all = all is null ? StoredScalars.WriteKey(part) : [.. all, 0, .. StoredScalars.WriteKey(part)];
            }

            return all;
        }
        catch (Exception misfit) when (Evaluator.IsCausedByInput(misfit))
        {
            // A column of another type matches no row.
            return MapKeys.UnknownValue.ToArray();
        }
    }
}

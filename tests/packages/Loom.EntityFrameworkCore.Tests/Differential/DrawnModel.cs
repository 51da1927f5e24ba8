using System.Linq.Expressions;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Metadata.Builders;

namespace Loom.EntityFrameworkCore.Tests.Differential;

/// <summary>Three tables whose columns, keys, indexes and foreign keys a seed has chosen.</summary>
internal sealed class DrawnModel
{
    private readonly Random random;

    public DrawnModel(Random random)
    {
        this.random = random;
        while (Tables.Count < 3)
        {
            DrawnTable table = new($"T{Tables.Count}");
            Tables.Add(table);
            DrawColumns(table);
            DrawReferences(table);
            DrawIndexes(table);
        }
    }

    public List<DrawnTable> Tables { get; } = [];

    public IEnumerable<DrawnReference> References => Tables.SelectMany(table => table.References);

    public void Build(ModelBuilder model, bool hasPlainIndexes)
    {
        foreach (DrawnTable table in Tables)
        {
            EntityTypeBuilder<Row> entity = model.SharedTypeEntity<Row>(table.Name);
            foreach (string navigation in Row.Ups.Concat(Row.Downs))
            {
                entity.Ignore(navigation);
            }

            foreach (DrawnColumn column in table.Columns)
            {
                PropertyBuilder property = entity
                    .IndexerProperty(column.Declared, column.Name)
                    .IsRequired(column.IsRequired)
                    .ValueGeneratedNever();
                if (column.HasLimit)
                {
                    _ =
                        column.Kind.Type == typeof(string)
                            ? property.HasMaxLength(DrawnColumn.Limit)
                            : property.HasPrecision(DrawnColumn.Limit + 2, 2);
                }
            }

            entity.HasKey(Names(table.Key));
            if (table.AlternateKey is { } alternate)
            {
                entity.HasAlternateKey(Names(alternate));
            }

            foreach (
                (int i, DrawnIndex index) in table.Indexes.Index().Where(one => hasPlainIndexes || one.Item.IsUnique)
            )
            {
                entity
                    .HasIndex(Names(index.Columns), $"IX_{table}_{i}")
                    .IsUnique(index.IsUnique)
                    .HasFilter(index.Filter);
            }
        }

        foreach (DrawnReference reference in References)
        {
            model
                .SharedTypeEntity<Row>(reference.Child.Name)
                .HasOne(reference.Parent.Name, reference.Up)
                .WithMany(reference.Down)
                .HasForeignKey(Names(reference.Columns))
                .HasPrincipalKey(Names(reference.Key))
                .OnDelete(reference.OnDelete);
        }
    }

    private static string[] Names(DrawnColumn[] columns) => Array.ConvertAll(columns, one => one.Name);

    private DrawnColumn Add(DrawnTable table, string prefix, ColumnKind kind, bool isRequired, int spread)
    {
        DrawnColumn column = new(table, $"{prefix}{table.Columns.Count}", kind, isRequired)
        {
            Declared = isRequired && (prefix != "C" || random.OneIn(2)) ? kind.Plain : kind.Type,
            HasLimit =
                prefix == "C" && (kind.Plain == typeof(string) || kind.Plain == typeof(decimal)) && random.OneIn(2),
            Spread = spread,
        };
        table.Columns.Add(column);
        return column;
    }

    private DrawnColumn[] DrawKey(DrawnTable table, string prefix) =>
        random.OneIn(3)
            ?
            [
                Add(table, prefix, random.Pick(ColumnKind.OfKeys), true, 5),
                Add(table, prefix, random.Pick(ColumnKind.OfKeys), true, 16),
            ]
            : [Add(table, prefix, random.Pick(ColumnKind.OfKeys), true, int.MaxValue)];

    private void DrawColumns(DrawnTable table)
    {
        table.Key = DrawKey(table, "K");
        table.AlternateKey = random.OneIn(3) ? DrawKey(table, "A") : null;
        table.Number = Add(table, "C", ColumnKind.Int, random.OneIn(3), 6);
        for (int i = random.Next(3, 6); i > 0; i--)
        {
            Add(table, "C", random.Pick(ColumnKind.All), random.OneIn(3), random.Pick([4, 8, 16]));
        }
    }

    private void DrawReferences(DrawnTable child)
    {
        foreach ((int slot, string up) in Row.Ups.Index())
        {
            // The first reference makes a chain of the tables, and the second goes anywhere.
            DrawnTable? parent = slot == 0 ? Tables.ElementAtOrDefault(Tables.Count - 2) : random.Pick(Tables);
            if (
                parent is null
                || (slot == 1 && (random.OneIn(4) || References.Any(one => one.Parent == parent && one.Up == up)))
            )
            {
                continue;
            }

            // If one delete both cascades to a row and is restricted by it, the names of PostgreSQL's triggers decide.
            DeleteBehavior action = random.Pick(
                child.References.FirstOrDefault()?.OnDelete switch
                {
                    DeleteBehavior.Cascade => [DeleteBehavior.Cascade, DeleteBehavior.SetNull],
                    DeleteBehavior.Restrict or DeleteBehavior.NoAction =>
                    [
                        DeleteBehavior.Restrict,
                        DeleteBehavior.SetNull,
                    ],
                    _ when slot == 1 => [DeleteBehavior.Cascade, DeleteBehavior.SetNull, DeleteBehavior.Restrict],
                    _ => (DeleteBehavior[])
                        [
                            DeleteBehavior.Cascade,
                            DeleteBehavior.Cascade,
                            DeleteBehavior.SetNull,
                            DeleteBehavior.Restrict,
                            DeleteBehavior.NoAction,
                        ],
                }
            );
            DrawnColumn[] key = parent.AlternateKey is { } alternate && !random.OneIn(3) ? alternate : parent.Key;
            bool isRequired = parent != child && action != DeleteBehavior.SetNull && random.OneIn(2);
            DrawnColumn[] columns = Array.ConvertAll(key, one => Add(child, "F", one.Kind, isRequired, one.Spread));
            child.References.Add(new(child, columns, parent, key, action, up, Row.Downs[slot]));

            // As in a table of order lines, whose key starts with that of the order.
            if (slot == 0 && isRequired && random.OneIn(3))
            {
                child.Key = [.. columns, child.Key[^1]];
            }
        }
    }

    private void DrawIndexes(DrawnTable table)
    {
        for (int i = random.Next(2, 5); i > 0; i--)
        {
            table.Indexes.Add(new(Some(random.Next(1, 4)), IsUnique: false, random.OneIn(6) ? Filter() : null));
        }

        if (!random.OneIn(3))
        {
            DrawnColumn[] columns = Some(random.Next(1, 3));
            Array.ForEach(columns, one => one.Spread = Math.Max(one.Spread, columns.Length == 1 ? int.MaxValue : 8));
            table.Indexes.Add(new(columns, IsUnique: true, random.OneIn(2) ? Filter() : null));
        }

        DrawnColumn[] Some(int count) => [.. table.Columns.OrderBy(_ => random.Next()).Take(count)];

        string Filter() =>
            random.Pick([
                $"\"{table.Number}\" > 0",
                $"\"{table.Number}\" IS NULL OR \"{table.Number}\" IN (1, 2)",
                $"NOT (\"{table.Number}\" = 1)",
                $"\"{random.Pick(table.Columns)}\" IS NOT NULL",
            ]);
    }
}

/// <summary>The class of the rows of all drawn tables.</summary>
internal sealed class Row
{
    public static readonly string[] Ups = [nameof(Parent), nameof(Owner)];
    public static readonly string[] Downs = [nameof(Children), nameof(Owned)];

    internal SortedDictionary<string, object?> Values { get; init; } = new(StringComparer.Ordinal);

    public Row? Parent { get; set; }

    public Row? Owner { get; set; }

    public List<Row> Children { get; } = [];

    public List<Row> Owned { get; } = [];

    public object? this[string name]
    {
        get => Values.GetValueOrDefault(name);
        set => Values[name] = value;
    }

    public Row Copy() => new() { Values = new(Values, StringComparer.Ordinal) };
}

internal sealed class DrawnTable(string name)
{
    public string Name => name;

    public List<DrawnColumn> Columns { get; } = [];

    public DrawnColumn[] Key { get; set; } = [];

    public DrawnColumn[]? AlternateKey { get; set; }

    /// <summary>A column of small integers, for sums and for the filters of indexes.</summary>
    public DrawnColumn Number { get; set; } = null!;

    public List<DrawnIndex> Indexes { get; } = [];

    public List<DrawnReference> References { get; } = [];

    /// <summary>The rows that PostgreSQL has now, from which values are drawn that find something.</summary>
    public List<Row> Present { get; set; } = [];

    /// <summary>The columns of each key and index.</summary>
    public IEnumerable<DrawnColumn[]> Paths =>
        [Key, AlternateKey ?? Key, .. Indexes.Select(one => one.Columns), .. References.Select(one => one.Columns)];

    /// <summary>Stands for the table in an expression. <see cref="Template"/> replaces it.</summary>
    public IQueryable<Row> Rows => throw new NotSupportedException(name);

    public override string ToString() => name;
}

internal sealed class DrawnColumn(DrawnTable table, string name, ColumnKind kind, bool isRequired)
{
    /// <summary>The characters of a text, or the digits before the point, in a column that has a limit.</summary>
    public const int Limit = 3;

    public DrawnTable Table => table;

    public string Name => name;

    public ColumnKind Kind => kind;

    public bool IsRequired => isRequired;

    public required Type Declared { get; init; }

    public bool HasLimit { get; init; }

    /// <summary>How many of its kind's values it uses.</summary>
    public int Spread { get; set; }

    public bool Fits(object value) =>
        !HasLimit
        || (value is string text ? text.EnumerateRunes().Count() <= Limit : Math.Abs((decimal)value) < 999.995m);

    public object? Draw(Random random) =>
        !isRequired && random.OneIn(5) ? null : random.Pick(kind.Values.Where(Fits).Take(Spread));

    public Expression AsDeclared(Expression row) =>
        Expression.Call(typeof(EF), nameof(EF.Property), [Declared], row, Expression.Constant(name));

    public Expression Of(Expression row) =>
        Declared == kind.Type ? AsDeclared(row) : Expression.Convert(AsDeclared(row), kind.Type);

    public override string ToString() => name;
}

internal sealed record DrawnIndex(DrawnColumn[] Columns, bool IsUnique, string? Filter);

/// <summary>A foreign key, with the names of its navigations to the parent and to the children.</summary>
internal sealed record DrawnReference(
    DrawnTable Child,
    DrawnColumn[] Columns,
    DrawnTable Parent,
    DrawnColumn[] Key,
    DeleteBehavior OnDelete,
    string Up,
    string Down
);

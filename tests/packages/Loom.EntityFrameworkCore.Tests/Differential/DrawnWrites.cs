using System.Linq.Expressions;
using System.Reflection;
using Microsoft.EntityFrameworkCore;

namespace Loom.EntityFrameworkCore.Tests.Differential;

/// <summary>Draws writes, of which some break a rule.</summary>
internal sealed class DrawnWrites(DrawnModel model, Random random)
{
    public Step Draw()
    {
        DrawnTable table = random.Pick(model.Tables);
        return random.Next(10) switch
        {
            _ when table.Present.Count < 8 => Insert(table, NewRow(table)),
            0 => Unfit(table),
            1 or 2 => Save([Delete(table)]),
            < 6 => Save([
                .. Enumerable
                    .Range(0, random.Next(1, 5))
                    .Select(_ => Change(random.Pick(model.Tables)))
                    .DistinctBy(Identity),
            ]),
            6 => BulkDelete(table),
            _ => BulkUpdate(table),
        };
    }

    public static Step Insert(DrawnTable table, Row row) => Save([new(table, null, row)]);

    public Row NewRow(DrawnTable table)
    {
        Row row = new();
        table.Columns.ForEach(column => row[column.Name] = column.Draw(random));
        table.References.ForEach(reference => Refer(reference, row));
        return row;
    }

    private static string Identity(RowWrite write) =>
        write.Table + Shown.Value(write.Table.Key.Select(column => (write.Old ?? write.Next)![column.Name]));

    private static bool IsInKey(DrawnColumn column) =>
        column.Table.Key.Contains(column) || column.Table.AlternateKey?.Contains(column) == true;

    private static Step Save(RowWrite[] writes) =>
        new(
            "SaveChanges",
            string.Join('\n', writes.Select(one => $"{one.Table}: {Shown.Value(one.Old)} -> {Shown.Value(one.Next)}")),
            async db =>
            {
                try
                {
                    Array.ForEach(writes, write => Track(db.Set<Row>(write.Table.Name), write));
                    return Shown.Value(await db.SaveChangesAsync());
                }
                catch (InvalidOperationException error)
                    when (error.Source!.StartsWith("Microsoft.", StringComparison.Ordinal) && Shown.Error(error) is null
                    )
                {
                    // Such as two tracked rows with one alternate key, or rows that refer to each other.
                    return "error of EF Core";
                }
                finally
                {
                    db.ChangeTracker.Clear();
                }
            }
        );

    private static void Track(DbSet<Row> set, RowWrite write)
    {
        if (write.Old is null)
        {
            set.Add(write.Next!.Copy());
        }
        else if (write.Next is null)
        {
            set.Remove(write.Old.Copy());
        }
        else
        {
            Row row = set.Attach(write.Old.Copy()).Entity;
            foreach ((string name, object? value) in write.Next.Values)
            {
                row[name] = value;
            }
        }
    }

    /// <summary>Mostly gives a row a parent that exists.</summary>
    private void Refer(DrawnReference reference, Row row)
    {
        if (random.OneIn(12))
        {
            return;
        }

        bool hasNone = reference.Parent.Present.Count == 0 || (!reference.Columns[0].IsRequired && random.OneIn(4));
        Row? parent = hasNone ? null : random.Pick(reference.Parent.Present.Take(random.Pick([4, 100])));
        foreach ((DrawnColumn column, DrawnColumn key) in reference.Columns.Zip(reference.Key))
        {
            row[column.Name] = parent?[key.Name] ?? (column.IsRequired ? row[column.Name] : null);
        }
    }

    private RowWrite Delete(DrawnTable table) =>
        new(table, random.OneIn(12) ? NewRow(table) : random.Pick(table.Present), null);

    private RowWrite Change(DrawnTable table)
    {
        Row fresh = NewRow(table);
        if (table.Present.Count == 0 || random.OneIn(2))
        {
            return new(table, null, fresh);
        }

        if (random.OneIn(4))
        {
            return Delete(table);
        }

        Row old = random.Pick(table.Present);
        Row next = old.Copy();
        foreach (
            DrawnColumn column in random
                .Pick(table.Paths)
                .Append(random.Pick(table.Columns))
                .Where(one => !IsInKey(one))
        )
        {
            next[column.Name] = fresh[column.Name];
        }

        return new(table, old, next);
    }

    /// <summary>Writes one value that its column cannot hold. Of several errors, each database may report another.</summary>
    private Step Unfit(DrawnTable table)
    {
        (DrawnColumn Column, object? Value)[] flaws =
        [
            .. table
                .Columns.Where(one => one.IsRequired && one.Name[0] == 'C' && one.Declared == one.Kind.Type)
                .Select(one => (one, (object?)null)),
            .. table.Columns.SelectMany(one =>
                one.Kind.Values.Where(value => !one.Fits(value)).Take(2).Select(value => (one, (object?)value))
            ),
        ];
        Row? old = random.OneIn(2) ? random.Pick(table.Present) : null;
        Row next = old?.Copy() ?? NewRow(table);
        if (flaws.Length > 0)
        {
            (DrawnColumn column, object? value) = random.Pick(flaws);
            next[column.Name] = value;
        }

        return Save([new(table, old, next)]);
    }

    private static Expression<Func<IQueryable<Row>>> Targets(DrawnTable table, Filters filters, bool isPage)
    {
        Expression<Func<Row, bool>> filter = filters.Draw(table);
        SortKey[] order = filters.Order(table);
        int take = filters.Count(1, 4);
        return isPage
            ? () => table.Rows.Where(a => filter.On(a)).Sorted(order).Take(take)
            : () => table.Rows.Where(a => filter.On(a));
    }

    private Step BulkDelete(DrawnTable table)
    {
        Filters filters = new(model, random, random);
        Expression<Func<IQueryable<Row>>> targets = Targets(table, filters, isPage: random.OneIn(2));
        return new("ExecuteDelete", $"parameters {Shown.Value(filters.Parameters)}", async db =>
            Shown.Value(await db.Query(targets).ExecuteDeleteAsync())
        );
    }

    private Step BulkUpdate(DrawnTable table)
    {
        // Loom refuses to change a primary key.
        DrawnColumn column = random.Pick(table.Columns.Except(table.Key));
        return (Step)
            typeof(DrawnWrites)
                .GetMethod(nameof(Set), BindingFlags.NonPublic | BindingFlags.Instance)!
                .MakeGenericMethod(column.Declared)
                .Invoke(this, [column])!;
    }

    private Step Set<T>(DrawnColumn column)
    {
        DrawnTable table = column.Table;
        Filters filters = new(model, random, random);
        Expression<Func<IQueryable<Row>>> targets = Targets(table, filters, isPage: random.OneIn(4));
        Expression<Func<Row, T>> property = Template.Lambda<T>(column.AsDeclared);

        // PostgreSQL checks a unique index after each row, so a shift of its values fails or not by the order of the rows.
        bool shifts =
            column == table.Number
            && !table.Indexes.Exists(one => one.IsUnique && (one.Filter is not null || one.Columns.Contains(column)));
        Expression<Func<Row, T>> value = Template.Lambda<T>(row =>
            shifts
                ? Expression.Convert(Expression.Add(column.Of(row), Expression.Constant(1, typeof(int?))), typeof(T))
                : filters.Parameter(
                    column.Declared == column.Kind.Type && random.OneIn(6) ? null : NewRow(table)[column.Name],
                    typeof(T)
                )
        );
        return new("ExecuteUpdate", $"parameters {Shown.Value(filters.Parameters)}", async db =>
            Shown.Value(await db.Query(targets).ExecuteUpdateAsync(setters => setters.SetProperty(property, value)))
        );
    }

    private sealed record RowWrite(DrawnTable Table, Row? Old, Row? Next);
}

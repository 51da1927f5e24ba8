using Loom.Core.Shapes;
using Loom.EntityFrameworkCore.Tables;
using Loom.EntityFrameworkCore.Writes;

namespace Loom.EntityFrameworkCore.Schema;

/// <summary>Computes the shape that a table has once a model has used it too (rules X8 and X11).</summary>
/// <remarks>
/// The stored shape has the columns of all models, so a rollback finds its own. A rule that came with its columns ends when a
/// model has those without it, because that model must be a later one. A rule that was added afterwards tells nothing about the
/// order, so it stays until a write breaks it while no server claims it (<see cref="RuleClaims"/>).
/// </remarks>
/// <param name="table">The table of the model.</param>
/// <param name="own">Its shape.</param>
/// <param name="context">The name of the context class.</param>
/// <param name="stored">The stored shape.</param>
internal sealed class ShapeMerge(Table table, MapShape own, string context, MapShape stored)
{
    private readonly TableShape before = stored.Table!;
    private readonly RowRule[] rules = [.. RowRule.AllOf(table)];

    /// <summary>The rules of the model that other models may lack, and must keep too.</summary>
    public IEnumerable<string> AddedRules =>
        from rule in rules
        where
            before.Added?.Contains(rule.Name) == true
            || (before.Checked?.Contains(rule.Name) != true && BindsOthers(rule))
        select rule.Name;

    /// <summary>Returns the new shape, or null if that is the stored one.</summary>
    /// <param name="newUniques">The ids of the unique indexes that the model has added to the table.</param>
    /// <param name="verified">The added rules that all rows have kept at a time when all writers knew them.</param>
    public MapShape? Result(IEnumerable<string> newUniques, IEnumerable<string> verified)
    {
        TableShape mine = own.Table!;
        string[] added = [.. AddedRules];
        HashSet<string> ended = [.. Ended()];
        string[] subclasses = [.. mine.Paths!.Where(one => one.Value == TableShapes.Subclass).Select(one => one.Key)];
        TableShape united = mine with
        {
            References =
            [
                .. (before.References ?? [])
                    .Where(one => !ended.Contains(RuleOf(one)))
                    .UnionBy(mine.References!, RuleOf)
                    .Select(one =>
                        Array.Find(mine.References!, key => RuleOf(key) == RuleOf(one)) is { } key
                            ? one with
                            {
                                OnDelete = key.OnDelete,
                            }
                            : one
                    ),
            ],
            Checked =
            [
                .. (before.Checked ?? [])
                    .Except(ended)
                    .Except(subclasses.Select(RowRule.NameWithout))
                    .Union(mine.Checked!.Except(added))
                    .Union(verified.Intersect(before.Added ?? []))
                    .Union(new TableChange(table, context, stored).LostSubclasses.Select(rule => rule.Name)),
            ],
            Added = NullIfEmpty(
                (before.Added ?? [])
                    .Except(ended)
                    .Union(added)
                    .Union(newUniques.Select(RowRule.NameOfUnique))
                    .Union(subclasses.Except(before.Paths?.Keys.ToArray() ?? []))
            ),
            Backfills = NullIfEmpty(
                TableShapes
                    .KeptBackfills(table, before)
                    .Concat(mine.Backfills ?? [])
                    .OrderBy(one => one.Column, StringComparer.Ordinal)
            ),
            Paths = (before.Paths ?? []).UnionBy(mine.Paths!, path => path.Key).ToDictionary(),
            Contexts = [.. (before.Contexts ?? []).Union(mine.Contexts!)],
        };
        MapShape next = (own.MergeInto(stored) ?? stored) with { Table = united };
        return next.Write().AsSpan().SequenceEqual(stored.Write()) ? null : next;
    }

    private static string RuleOf(ReferenceShape key) => Reference.RuleOf(key.Columns, key.Parent);

    private static T[]? NullIfEmpty<T>(IEnumerable<T> items) => items.ToArray() is [_, ..] some ? some : null;

    /// <summary>Returns whether an earlier model could break a new rule. It cannot if it lacks the column, or has a lower limit.</summary>
    private bool BindsOthers(RowRule rule) =>
        rule.BindsNewColumns
        || (
            rule.Columns.Any(column => TableChange.MembersOf(stored).Any(one => one.Name == column.Name))
            && !(
                rule.Limit
                >= (before.Checked ?? [])
                    .Select(name => RowRule.Parse(name, table))
                    .Where(one => one?.Columns.SequenceEqual(rule.Columns) == true)
                    .Max(one => one!.Limit)
            )
        );

    /// <summary>Returns the stored rules that the model ends. A later model that has one must check the rows again.</summary>
    private IEnumerable<string> Ended()
    {
        string[] columns = [.. table.RemovedColumns];
        string[] tables = LostTables.RemovedFrom(table.Source.Model.Model);
        HashSet<string> known = [.. Table.AllOf(table.Source.Model.Model).Select(one => one.Name)];
        IEnumerable<string> declared =
            from key in before.References ?? []
            where tables.Contains(key.Parent) || key.Columns.Any(columns.Contains)
            select RuleOf(key);
        IEnumerable<string> keys =
            from key in before.References ?? []
            where known.Contains(key.Parent) && key.Columns.All(name => table.Find(name) is not null)
            select RuleOf(key);

        // A former limit stays, so that a rollback starts. It reads a longer value without harm.
        IEnumerable<string> others = (before.Checked ?? []).Where(name =>
            RowRule.Parse(name, table) is { Limit: null }
        );
        return keys.Concat(others).Except(before.Added ?? []).Concat(declared).Except(rules.Select(rule => rule.Name));
    }
}

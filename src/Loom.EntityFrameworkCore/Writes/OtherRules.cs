using Loom.Core.Model;
using Loom.Core.Shapes;
using Loom.EntityFrameworkCore.Model;
using Loom.EntityFrameworkCore.Storage;
using Loom.EntityFrameworkCore.Tables;
using Microsoft.EntityFrameworkCore.Migrations;

namespace Loom.EntityFrameworkCore.Writes;

/// <summary>What other releases and contexts ask of the writes to one table, beyond the writer's own model (rule X11).</summary>
internal sealed class OtherRules
{
    private readonly string[] added = [];
    private readonly BackfillShape[] backfills = [];
    private readonly Dictionary<string, Table> model = [];

    /// <param name="stored">The table as all models together have it.</param>
    /// <param name="model">The tables of the writer's model, by their names.</param>
    /// <param name="added">The names of the added rules that the writer lacks.</param>
    /// <param name="backfills">The backfills that it lacks.</param>
    /// <param name="parents">The foreign keys of the table that it lacks.</param>
    /// <param name="children">The foreign keys to the table that it lacks.</param>
    public OtherRules(
        Table stored,
        Dictionary<string, Table> model,
        string[] added,
        BackfillShape[] backfills,
        Reference[] parents,
        Reference[] children
    )
    {
        this.model = model;
        this.added = added;
        this.backfills = backfills;
        Stored = stored;
        Parents = parents;
        Checks = [.. added.Select(name => RowRule.Parse(name, stored)).OfType<RowRule>()];

        // The writer may have removed such a key on purpose, so it must not delete rows because of it.
        Contradicted =
        [
            .. children.Where(Contradicts).Select(one => one with { OnDelete = ReferentialAction.Restrict }),
        ];
        Children = [.. Contradicted, .. children.Where(one => !Contradicts(one))];
    }

    private OtherRules() { }

    public static OtherRules None { get; } = new();

    /// <summary>The table whose columns the rules read, or null if there are no rules.</summary>
    public Table? Stored { get; }

    /// <summary>The rules on the columns of one row.</summary>
    public RowRule[] Checks { get; } = [];

    /// <summary>The properties inside JSON that the writer lacks.</summary>
    public UnknownParts[] Parts { get; init; } = [];

    public Reference[] Parents { get; } = [];

    public Reference[] Children { get; } = [];

    /// <summary>Those <see cref="Children"/> whose two ends the writer's model has, without the foreign key.</summary>
    public Reference[] Contradicted { get; } = [];

    /// <summary>Returns whether one of the <see cref="Parents"/> holds only while a server that has it is running.</summary>
    public bool MayLapse(Reference parent) => added.Contains(parent.Rule) || Contradicts(parent);

    /// <summary>Returns whether a row of <see cref="Stored"/> lacks one of some columns, which another model will fill.</summary>
    public bool AwaitsBackfill(TableRow row, TableColumn[] columns) =>
        backfills.Any(backfill => columns.Any(column => column.Name == backfill.Column && !row.Has(column)));

    /// <summary>Returns a row without the columns that a backfill must compute, or compute again, after this write.</summary>
    public TableRow LeaveToBackfills(TableRow? old, TableRow next)
    {
        foreach (BackfillShape backfill in backfills)
        {
            TableRow row = TableChanges.As(Stored!, next)!;
            TableColumn column = Stored![backfill.Column];
            bool isDue = next.Table.Find(backfill.Column) is { } own
                ? backfill.IsRequired && own.Missing is null && row[column] is null
                : TableChanges.As(Stored, old) is { } before
                    && backfill.Sources.Any(name => !ValueEquality.Same(before[Stored[name]], row[Stored[name]]));
            next = isDue && row.Has(column) ? next.Without(column) : next;
        }

        return next;
    }

    private bool Contradicts(Reference key) =>
        model.ContainsKey(key.Parent.Name)
        && model.GetValueOrDefault(key.Child.Name) is { } child
        && key.Columns.All(column => child.Find(column.Name) is not null);
}

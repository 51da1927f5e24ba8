namespace Loom.Core.Shapes;

/// <summary>What the shape of a map says beyond its members, if the map is a table of Loom.EntityFrameworkCore.</summary>
/// <remarks>
/// Each member of a record is a column. The provider enforces the table's rules, so other writers must keep out.
/// </remarks>
/// <param name="Key">The columns of the primary key, in the order of the parts of a record's key.</param>
internal sealed record TableShape(string[] Key)
{
    /// <summary>Follows the name of a column in the rule that it must not be null.</summary>
    public const string IsRequired = " is required";

    /// <summary>The foreign keys from this table to others.</summary>
    public ReferenceShape[]? References { get; init; }

    /// <summary>
    /// The rules against which the stored rows have been checked, such as <c>Name is required</c>. A model that brings
    /// another rule reads all rows once.
    /// </summary>
    public string[]? Checked { get; init; }

    /// <summary>The form of each value inside its JSON columns, by a path such as <c>Address.City</c> or <c>Tags[]</c>, and the classes and the strategy of its hierarchy.</summary>
    public Dictionary<string, string>? Paths { get; init; }

    /// <summary>The names of the context classes that have used it. One that lacks it may have renamed it.</summary>
    public string[]? Contexts { get; init; }

    /// <summary>
    /// The rules and subclasses that came after an earlier model had used the table. A writer whose model lacks such a rule
    /// must keep it too (rule X11).
    /// </summary>
    public string[]? Added { get; init; }

    /// <summary>The columns that some model computes for the rows which lack them.</summary>
    public BackfillShape[]? Backfills { get; init; }

    /// <summary>Returns the columns for which <see cref="Checked"/> has the rule that they must not be null.</summary>
    public IEnumerable<string> RequiredColumns() =>
        from rule in Checked ?? []
        where rule?.EndsWith(IsRequired, StringComparison.Ordinal) == true
        select rule[..^IsRequired.Length];
}

/// <summary>A foreign key. A row that has a null in one of its columns refers to no row.</summary>
/// <param name="Name">The name of the constraint.</param>
/// <param name="Columns">The columns in the table that has the foreign key.</param>
/// <param name="Parent">The name of the table that it refers to. Its map is in the same database.</param>
/// <param name="ParentColumns">The columns of that table: its primary key, or an alternate key.</param>
internal sealed record ReferenceShape(string Name, string[] Columns, string Parent, string[] ParentColumns)
{
    /// <summary>What the delete of a parent does: <c>Cascade</c>, <c>SetNull</c> or <c>SetDefault</c>. Null rejects it.</summary>
    public string? OnDelete { get; init; }
}

/// <summary>A column with a backfill.</summary>
/// <param name="Column">Its name.</param>
/// <param name="Sources">The columns of the same row from which it is computed.</param>
/// <param name="IsRequired">Whether a null counts as no value. The JSON leaves false out, so it needs a default.</param>
internal sealed record BackfillShape(string Column, string[] Sources, bool IsRequired = false);

using Loom.Core.Model;
using Loom.EntityFrameworkCore.Storage;
using Loom.EntityFrameworkCore.Tables;

namespace Loom.EntityFrameworkCore.Execution;

/// <summary>What a statement needs of one stored table in a FROM clause. It is complete once the whole statement is planned.</summary>
/// <param name="table">The table.</param>
/// <param name="slot">The slot for its present row.</param>
/// <param name="isTarget">Whether the statement changes its rows, and so needs them whole.</param>
internal sealed class TableRead(Table table, int slot, bool isTarget)
{
    public Table Table => table;

    public int Slot => slot;

    public bool IsTarget => isTarget;

    /// <summary>The columns that the statement reads, in the order of the table.</summary>
    public TableColumn[] Columns { get; private set; } = [];

    /// <summary>Whether the result is the same in whatever order the rows come.</summary>
    public bool IsAnyOrder { get; set; }

    /// <summary>What would let the statement read fewer rows here, or null.</summary>
    public ReadAdvice? Advice { get; set; }

    /// <summary>Computes the primary key from the arguments, if the statement reads only that row here. Otherwise null.</summary>
    public Func<object?[], object?>[]? OnlyKey { get; set; }

    /// <summary>Returns the keys in the store on which the statement depends here.</summary>
    public KeyRange KeysIn(LoomDatabase database, object?[] arguments) =>
        OnlyKey?.Select(part => part(arguments)).ToArray() is { } key && !key.Contains(null)
            ? KeyRange.Single(database.KeyOf(table.Key, table.Key.Encode(key)))
            : database.QueryOf(table.Key, PositionRange.All).Range;

    /// <summary>Returns the function that reads a column of the present row.</summary>
    public Eval Use(TableColumn column)
    {
        Need(column);
        return run => ((TableRow?)run.Slots[slot])?[column];
    }

    /// <summary>Returns the function that reads a column of the present row without creating an object.</summary>
    public TypedEval UseTyped(TableColumn column)
    {
        Need(column);
        return run => ((TableRow?)run.Slots[slot])?.ScalarOf(column) ?? Scalar.Null;
    }

    private void Need(TableColumn column) =>
        Columns = [.. Columns.Append(column).Distinct().OrderBy(one => one.Ordinal)];
}

/// <summary>What would let a statement read fewer rows of a table.</summary>
/// <param name="Text">The line for the model that adds an index, or the reason why no index helps.</param>
/// <param name="IsIndexMissing">Whether it adds an index without which the statement reads the whole table.</param>
internal sealed record ReadAdvice(string Text, bool IsIndexMissing);

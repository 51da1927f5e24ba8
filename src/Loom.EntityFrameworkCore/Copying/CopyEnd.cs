using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Metadata;
using Microsoft.EntityFrameworkCore.Storage;

namespace Loom.EntityFrameworkCore.Copying;

/// <summary>The source or the target of a copy. It reads and writes tables below EF Core's entities.</summary>
/// <remarks>
/// A row is an array with the stored value of each given column. A list of columns belongs to one table, and for a target
/// it begins with the primary key.
/// </remarks>
internal abstract class CopyEnd(DbContext context, CancellationToken ct)
{
    /// <summary>The max number of rows in one step.</summary>
    public const int StepRows = 1000;

    /// <summary>The memory at which a step is full. A commit of Loom holds 1.5 MiB by default.</summary>
    public const long StepBytes = 1 << 20;

    public DbContext Context => context;

    protected CancellationToken Token => ct;

    /// <summary>Counting a large table can take longer than the 30 seconds that providers allow by default.</summary>
    protected int TimeoutSeconds => context.Database.GetCommandTimeout() ?? 600;

    /// <summary>Returns the tables that the database has and its model lacks, as far as they can be seen.</summary>
    public abstract Task<IEnumerable<string>> UnmappedTablesAsync();

    /// <summary>Returns the names of all columns that the database has in a table.</summary>
    public abstract Task<IEnumerable<string>> StoredColumnsAsync(ITable table);

    /// <summary>Returns the names of the updates of a table that the database runs only once.</summary>
    public virtual Task<IEnumerable<string>> NamedUpdatesAsync(ITable table) =>
        Task.FromResult<IEnumerable<string>>([]);

    public abstract Task<long> CountAsync(ITable table);

    /// <summary>Reads all rows in any order, with bounded memory.</summary>
    public abstract IAsyncEnumerable<object?[]> ScanAsync(IColumn[] columns);

    /// <summary>Reads the stored rows that have the keys of some given ones, in any order.</summary>
    public abstract Task<List<object?[]>> FindAsync(IColumn[] columns, IReadOnlyList<object?[]> rows);

    /// <summary>Inserts rows. Their other columns get their defaults.</summary>
    public abstract Task InsertAsync(IColumn[] columns, IReadOnlyList<object?[]> rows);

    /// <summary>Writes the columns at some positions to the stored rows with the same keys.</summary>
    public abstract Task UpdateAsync(IColumn[] columns, int[] changed, IReadOnlyList<object?[]> rows);

    public abstract Task DeleteAsync(IColumn[] columns, IReadOnlyList<object?[]> rows);

    /// <summary>Returns the last number that the counter of a column has given, or null if that is unknown.</summary>
    public abstract Task<long?> LastIdAsync(IColumn column);

    /// <summary>Moves the counter of a column, if it has one, beyond some used numbers. A sequence may count down.</summary>
    public abstract Task RaiseCounterAsync(IColumn column, long lowest, long highest);

    /// <summary>Returns whether the database computes a column, and accepts no value for it.</summary>
    public virtual bool Computes(IColumn column) => false;

    /// <summary>Returns the function that rounds a value as a column will.</summary>
    public virtual Func<object, object> FitOf(IColumn column) => FitOf(column.StoreTypeMapping);

    /// <summary>Returns the same for a value that may be inside a list or a document.</summary>
    public virtual Func<object, object> FitOf(RelationalTypeMapping mapping) => static value => value;

    /// <summary>Returns the function whose text is the same for a value that is written to a column, and one that is read back.</summary>
    public virtual Func<object, string> TextOf(IColumn column) => ValueText.Of;
}

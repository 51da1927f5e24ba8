using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Metadata;

namespace Loom.EntityFrameworkCore.Copying;

/// <summary>What a copy must know of SQLite: its catalog, and the counters of AUTOINCREMENT.</summary>
internal sealed class SqliteEnd(DbContext context, CancellationToken ct) : SqlEnd(context, ct)
{
    public const string Provider = "Microsoft.EntityFrameworkCore.Sqlite";

    protected override string TablesSql =>
        "SELECT NULL, name FROM sqlite_master WHERE type = 'table' AND substr(name, 1, 7) <> 'sqlite_' ORDER BY name";

    public override async Task<long?> LastIdAsync(IColumn column) =>
        await HasCounterAsync(column).ConfigureAwait(false)
            ? await NumberAsync("SELECT seq FROM sqlite_sequence WHERE name = @p0", column.Table.Name)
                .ConfigureAwait(false)
            : null;

    /// <summary>An insert raises the counter by itself. This also skips the ids of rows that the source has deleted.</summary>
    public override async Task RaiseCounterAsync(IColumn column, long lowest, long highest)
    {
        if (await HasCounterAsync(column).ConfigureAwait(false))
        {
            await ValueAsync(
                    """
                    INSERT INTO sqlite_sequence SELECT @p0, 0 WHERE NOT EXISTS (SELECT 1 FROM sqlite_sequence WHERE name = @p0);
                    UPDATE sqlite_sequence SET seq = max(seq, @p1) WHERE name = @p0
                    """,
                    column.Table.Name,
                    highest
                )
                .ConfigureAwait(false);
        }
    }

    private async Task<bool> HasCounterAsync(IColumn column) =>
        column.Table.PrimaryKey?.Columns is [IColumn key]
        && key == column
        && await ValueAsync(
                "SELECT 1 FROM sqlite_master WHERE type = 'table' AND name = @p0 AND sql LIKE '%AUTOINCREMENT%'",
                column.Table.Name
            )
            .ConfigureAwait(false)
            is not null;
}

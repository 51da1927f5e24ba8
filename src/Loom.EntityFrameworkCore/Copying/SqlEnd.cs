using System.Data.Common;
using System.Globalization;
using System.Linq.Expressions;
using System.Reflection;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Infrastructure;
using Microsoft.EntityFrameworkCore.Metadata;
using Microsoft.EntityFrameworkCore.Storage;

namespace Loom.EntityFrameworkCore.Copying;

/// <summary>A database of another provider, through standard SQL and that provider's own type mappings.</summary>
internal class SqlEnd(DbContext context, CancellationToken ct) : CopyEnd(context, ct)
{
    /// <summary>SQLite finds each parameter by a linear search, and PostgreSQL plans a long OR slowly.</summary>
    private const int FewParameters = 200;

    private readonly ISqlGenerationHelper syntax = context.GetService<ISqlGenerationHelper>();
    private readonly Dictionary<IColumn, Func<DbDataReader, int, object>> readers = [];

    /// <summary>The max number of parameters in one INSERT.</summary>
    protected virtual int InsertParameters => FewParameters;

    /// <summary>The words before VALUES that make the database accept a value for an identity column.</summary>
    protected virtual string IdentityOverride => "";

    /// <summary>The query for the schema and the name of each table.</summary>
    protected virtual string TablesSql =>
        "SELECT TABLE_SCHEMA, TABLE_NAME FROM INFORMATION_SCHEMA.TABLES WHERE TABLE_TYPE = 'BASE TABLE'";

    public override async Task<IEnumerable<string>> UnmappedTablesAsync()
    {
        ITable[] mapped = [.. Context.Model.GetRelationalModel().Tables];
        List<string> unmapped = [];
        try
        {
            using DbCommand command = Command(TablesSql);
            using DbDataReader reader = await command.ExecuteReaderAsync(Token).ConfigureAwait(false);
            while (await reader.ReadAsync(Token).ConfigureAwait(false))
            {
                (string? schema, string name) = (reader.GetValue(0) as string, reader.GetString(1));
                if (
                    !name.StartsWith("__EFMigrations", StringComparison.Ordinal)
                    && !Array.Exists(mapped, table => table.Name == name && IsInSchema(table, schema))
                )
                {
                    unmapped.Add(schema is null ? name : $"{schema}.{name}");
                }
            }
        }
        catch (DbException) when (GetType() == typeof(SqlEnd))
        {
            // Not every database has the standard's catalog.
        }

        return unmapped;
    }

    public override async Task<IEnumerable<string>> StoredColumnsAsync(ITable table)
    {
        using DbCommand command = Command($"SELECT * FROM {NameOf(table)} WHERE 1 = 0");
        using DbDataReader reader = await command.ExecuteReaderAsync(Token).ConfigureAwait(false);
        return [.. Enumerable.Range(0, reader.FieldCount).Select(reader.GetName)];
    }

    public override async Task<long> CountAsync(ITable table) =>
        await NumberAsync($"SELECT COUNT(*) FROM {NameOf(table)}").ConfigureAwait(false) ?? 0;

    public override async IAsyncEnumerable<object?[]> ScanAsync(IColumn[] columns)
    {
        using DbCommand command = Command(Select(columns));
        await foreach (object?[] row in ReadAsync(command, columns).ConfigureAwait(false))
        {
            yield return row;
        }
    }

    public override async Task<List<object?[]>> FindAsync(IColumn[] columns, IReadOnlyList<object?[]> rows)
    {
        List<object?[]> found = [];
        foreach (object?[][] some in rows.Chunk(FewParameters / KeyLength(columns)))
        {
            using DbCommand command = Command("");
            command.CommandText = $"{Select(columns)} WHERE {HasKey(command, columns, some)}";
            found.AddRange(await ReadAsync(command, columns).ToListAsync(Token).ConfigureAwait(false));
        }

        return found;
    }

    public override Task InsertAsync(IColumn[] columns, IReadOnlyList<object?[]> rows) =>
        WriteAsync(rows.Chunk(Math.Max(1, InsertParameters / columns.Length)), (command, some) =>
        {
            IEnumerable<string> tuples = some.Select(row =>
                $"({string.Join(", ", columns.Select((column, i) => Add(command, column, row[i])))})"
            );
            return $"INSERT INTO {NameOf(columns[0].Table)} ({string.Join(", ", columns.Select(NameOf))}) {IdentityOverride}VALUES {string.Join(", ", tuples)}";
        });

    public override Task UpdateAsync(IColumn[] columns, int[] changed, IReadOnlyList<object?[]> rows)
    {
        return WriteAsync(
            rows.Chunk(Math.Max(1, FewParameters / (changed.Length + KeyLength(columns)))),
            (command, some) => string.Join(syntax.StatementTerminator, some.Select(row => Update(command, row)))
        );

        string Update(DbCommand command, object?[] row)
        {
            IEnumerable<string> setters = changed.Select(i =>
                $"{NameOf(columns[i])} = {Add(command, columns[i], row[i])}"
            );
            return $"UPDATE {NameOf(columns[0].Table)} SET {string.Join(", ", setters)} WHERE {HasKey(command, columns, [row])}";
        }
    }

    public override Task DeleteAsync(IColumn[] columns, IReadOnlyList<object?[]> rows) =>
        WriteAsync(rows.Chunk(FewParameters / KeyLength(columns)), (command, some) =>
            $"DELETE FROM {NameOf(columns[0].Table)} WHERE {HasKey(command, columns, some)}"
        );

    public override Task<long?> LastIdAsync(IColumn column) => Task.FromResult<long?>(null);

    /// <summary>Standard SQL cannot do this, so <see cref="DatabaseCopy"/> warns of it.</summary>
    public override Task RaiseCounterAsync(IColumn column, long lowest, long highest) => Task.CompletedTask;

    public override bool Computes(IColumn column) =>
        column.PropertyMappings.Count > 0
        && (column.ComputedColumnSql is not null || column is { IsRowVersion: true, StoreType: "xid" or "rowversion" });

    /// <summary>Returns whether a table of the model may be in a schema of the catalog.</summary>
    protected virtual bool IsInSchema(ITable table, string? schema) =>
        table.Schema is null || schema is null || table.Schema == schema;

    protected string NameOf(ITable table) => NameOf(table.Name, table.Schema);

    protected string NameOf(string name, string? schema) => syntax.DelimitIdentifier(name, schema);

    /// <summary>Runs a statement with the parameters @p0, @p1 and so on. It returns the first value, or null.</summary>
    protected async Task<object?> ValueAsync(string sql, params object[] arguments)
    {
        using DbCommand command = Command(sql);
        foreach (object argument in arguments)
        {
            DbParameter parameter = command.CreateParameter();
            parameter.ParameterName = $"p{command.Parameters.Count}";
            parameter.Value = argument;
            command.Parameters.Add(parameter);
        }

        return await command.ExecuteScalarAsync(Token).ConfigureAwait(false) is { } value and not DBNull ? value : null;
    }

    protected async Task<long?> NumberAsync(string sql, params object[] arguments) =>
        await ValueAsync(sql, arguments).ConfigureAwait(false) is { } value
            ? Convert.ToInt64(value, CultureInfo.InvariantCulture)
            : null;

    private static int KeyLength(IColumn[] columns) => columns[0].Table.PrimaryKey!.Columns.Count;

    /// <summary>Reads as EF Core's own queries do, but stops before the value converter.</summary>
    private static Func<DbDataReader, int, object> ReaderOf(RelationalTypeMapping mapping)
    {
        if (mapping is StructuralJsonTypeMapping)
        {
            return static (reader, ordinal) => reader.GetString(ordinal);
        }

        ParameterExpression reader = Expression.Parameter(typeof(DbDataReader));
        ParameterExpression ordinal = Expression.Parameter(typeof(int));
        MethodInfo get = mapping.GetDataReaderMethod();
        Expression value = mapping.CustomizeDataReaderExpression(
            Expression.Call(Expression.Convert(reader, get.DeclaringType!), get, ordinal)
        );
        return Expression
            .Lambda<Func<DbDataReader, int, object>>(Expression.Convert(value, typeof(object)), reader, ordinal)
            .Compile();
    }

    private string NameOf(IColumn column) => syntax.DelimitIdentifier(column.Name);

    /// <summary>Without the alias, SQLite may take the quoted name of a missing column for a string.</summary>
    private string Select(IColumn[] columns) =>
        $"SELECT {string.Join(", ", columns.Select(column => "t." + NameOf(column)))} FROM {NameOf(columns[0].Table)} t";

    private string HasKey(DbCommand command, IColumn[] columns, object?[][] rows)
    {
        IColumn[] key = columns[..KeyLength(columns)];
        return key is [IColumn only]
            ? $"{NameOf(only)} IN ({string.Join(", ", rows.Select(row => Add(command, only, row[0])))})"
            : string.Join(" OR ", rows.Select(row => string.Join(" AND ", key.Select((one, i) => Is(one, row[i])))));

        string Is(IColumn column, object? value) => $"{NameOf(column)} = {Add(command, column, value)}";
    }

    /// <summary>Adds a parameter, and returns its placeholder.</summary>
    private string Add(DbCommand command, IColumn column, object? value)
    {
        string name = $"p{command.Parameters.Count}";

        // The mapping would pass a value through its converter, and this one is converted already.
        DbParameter parameter = column.StoreTypeMapping.CreateParameter(
            command,
            syntax.GenerateParameterName(name),
            value: null
        );
        parameter.Value = value ?? DBNull.Value;

        // A provider would cut a longer value to the size of its parameter.
        if (parameter.Size > 0)
        {
            parameter.Size = -1;
        }

        command.Parameters.Add(parameter);
        return syntax.GenerateParameterNamePlaceholder(name);
    }

    private DbCommand Command(string sql)
    {
        DbCommand command = Context.Database.GetDbConnection().CreateCommand();
        command.CommandText = sql;
        command.CommandTimeout = TimeoutSeconds;
        return command;
    }

    private async IAsyncEnumerable<object?[]> ReadAsync(DbCommand command, IColumn[] columns)
    {
        Func<DbDataReader, int, object>[] read = Array.ConvertAll(columns, column =>
            readers.GetValueOrDefault(column) ?? (readers[column] = ReaderOf(column.StoreTypeMapping))
        );
        DbDataReader reader = await command.ExecuteReaderAsync(Token).ConfigureAwait(false);
        await using (reader.ConfigureAwait(false))
        {
            while (await reader.ReadAsync(Token).ConfigureAwait(false))
            {
                object?[] row = new object?[columns.Length];
                for (int i = 0; i < row.Length; i++)
                {
                    row[i] = await reader.IsDBNullAsync(i, Token).ConfigureAwait(false) ? null : read[i](reader, i);
                }

                yield return row;
            }
        }
    }

    /// <summary>Runs one command for each group of rows, and all in one transaction.</summary>
    private async Task WriteAsync(IEnumerable<object?[][]> groups, Func<DbCommand, object?[][], string> sqlOf)
    {
        DbTransaction transaction = await Context
            .Database.GetDbConnection()
            .BeginTransactionAsync(Token)
            .ConfigureAwait(false);
        await using (transaction.ConfigureAwait(false))
        {
            foreach (object?[][] rows in groups)
            {
                using DbCommand command = Command("");
                command.Transaction = transaction;
                command.CommandText = sqlOf(command, rows);
                await command.ExecuteNonQueryAsync(Token).ConfigureAwait(false);
            }

            await transaction.CommitAsync(Token).ConfigureAwait(false);
        }
    }
}

using System.Data;
using System.Data.Common;
using System.Diagnostics.CodeAnalysis;
using System.Text.RegularExpressions;
using Loom.EntityFrameworkCore.Model;
using Loom.EntityFrameworkCore.Planning;

namespace Loom.EntityFrameworkCore.Ado;

/// <summary>Runs the plan that EF Core has bound to it. Its text serves only logs, and a command without a plan is rejected.</summary>
internal sealed partial class LoomCommand : DbCommand
{
    private Plan? plan;
    private string? plannedText;
    private DbParameter[] planned = [];

    [AllowNull]
    public override string CommandText { get; set; } = "";

    public override int CommandTimeout { get; set; } = CommandLimits.DefaultSeconds;

    public override CommandType CommandType { get; set; } = CommandType.Text;

    public override bool DesignTimeVisible { get; set; }

    public override UpdateRowSource UpdatedRowSource { get; set; }

    protected override DbConnection? DbConnection { get; set; }

    protected override DbTransaction? DbTransaction { get; set; }

    protected override DbParameterCollection DbParameterCollection { get; } = new LoomParameters();

    private LoomConnection Owner => (LoomConnection)DbConnection!;

    /// <summary>Gives the command its plan, and a parameter for each of the plan's.</summary>
    public void Bind(Plan bound, IReadOnlyDictionary<string, object?>? values)
    {
        plan = bound;
        plannedText = CommandText;
        planned = Array.ConvertAll(bound.Parameters, one =>
            one.TypeMapping!.CreateParameter(
                this,
                "@" + one.Name.TrimStart('@'),
                values![one.InvariantName],
                one.IsNullable
            )
        );
        Parameters.AddRange(planned);
    }

    /// <summary>Does nothing. A caller ends a command with the token of its call.</summary>
    public override void Cancel() { }

    public override void Prepare() { }

    public override int ExecuteNonQuery() => ExecuteNonQueryAsync(default).Block();

    public override Task<int> ExecuteNonQueryAsync(CancellationToken cancellationToken) =>
        DbErrors.TranslateAsync(() =>
        {
            Plan write = RequirePlan(cancellationToken);
            CommandLimits limits = Owner.LimitsOf(CommandTimeout, cancellationToken);
            return write.RunsInSteps
                ? new SteppedWrite(Owner.Session, write, Arguments(), limits).RunAsync()
                : Owner.Session.WriteAsync(new BulkStatement(write, Arguments()), added: null, limits);
        });

    public override object? ExecuteScalar()
    {
        using DbDataReader reader = ExecuteReader();
        return reader.Read() ? reader[0] : null;
    }

    protected override DbParameter CreateDbParameter() => new LoomParameter();

    protected override DbDataReader ExecuteDbDataReader(CommandBehavior behavior) =>
        ExecuteDbDataReaderAsync(behavior, default).Block();

    protected override async Task<DbDataReader> ExecuteDbDataReaderAsync(
        CommandBehavior behavior,
        CancellationToken cancellationToken
    )
    {
        Plan query = RequirePlan(cancellationToken);
        object?[] arguments = Arguments();
        RowBatches? batches = null;
        try
        {
            batches = new(
                await Owner
                    .Session.OpenAsync(
                        query.KeysIn(Owner.Session.Database, arguments),
                        query.Freshness,
                        cancellationToken
                    )
                    .ConfigureAwait(false),
                view => query.Rows(view, arguments),
                Owner.LimitsOf(CommandTimeout, cancellationToken)
            );
            List<object?[]> first = await batches.NextAsync(query, cancellationToken).ConfigureAwait(false);
            if (!batches.HasEnded)
            {
                Owner.Unfinished.RemoveWhere(one => one.HasEnded);
                Owner.Unfinished.Add(batches);
            }

            return new RowReader(query, batches, first);
        }
        catch (Exception error)
        {
            batches?.Dispose();
            if (DbErrors.Translate(error) is { } translated)
            {
                throw translated;
            }

            throw;
        }
    }

    [GeneratedRegex(@"--[^\n]*|/\*.*?\*/|\s+", RegexOptions.Singleline)]
    private static partial Regex CommentOrSpace();

    private object?[] Arguments() =>
        Array.ConvertAll(planned, one => one.Value is DBNull ? null : Values.ToStored(null, one.Value));

    /// <summary>An interceptor may add comments. Any other change of the text, such as FOR UPDATE, would have no effect.</summary>
    private Plan RequirePlan(CancellationToken ct)
    {
        ct.ThrowIfCancellationRequested();
        if (plan is null)
        {
            throw DbErrors.NoSql();
        }

        if (plan.MissingIndex is { } line && Owner.Session.Database.Store.Replica.SlowQueries.RequiresIndexes)
        {
            throw new InvalidOperationException(
                $"The query {plan.Form} lacks an index, so it would read a whole table, and this test store has RequiresIndexes set. Nothing was applied. Add this line to OnModelCreating: {line}"
            );
        }

        return
            CommandText == plannedText
            || CommentOrSpace().Replace(CommandText, "") == CommentOrSpace().Replace(plannedText!, "")
            ? plan
            : throw new NotSupportedException(
                "An interceptor has changed the text of a command, and Loom runs no SQL text. Nothing was applied. Remove the interceptor, or change the LINQ query with an IQueryExpressionInterceptor. To lock a row, update it in a transaction."
            );
    }
}

using System.Data;
using System.Data.Common;
using System.Diagnostics.CodeAnalysis;
using Loom.EntityFrameworkCore.Model;
using Loom.EntityFrameworkCore.Storage;
using Loom.EntityFrameworkCore.Transactions;

namespace Loom.EntityFrameworkCore.Ado;

/// <summary>What EF Core takes for a connection. It holds no resource but its transaction and its readers, so opening it costs nothing.</summary>
internal sealed class LoomConnection(LoomDatabase database) : DbConnection
{
    private ConnectionState state;

    public DbSession Session { get; } = new(database);

    /// <summary>The queries that still have rows to give. Closing the connection frees their memory.</summary>
    public HashSet<RowBatches> Unfinished { get; } = [];

    /// <summary>The memory that one statement may hold.</summary>
    public long MaxQueryBytes { get; set; } = QueryMeter.DefaultMaxBytes;

    /// <summary>The command timeout of the context that has last opened it, which also bounds a commit.</summary>
    public int? CommitTimeout { get; set; }

    /// <summary>The name of the database.</summary>
    [AllowNull]
    public override string ConnectionString
    {
        get => database.Name;
        set
        {
            if (value != database.Name)
            {
                ChangeDatabase(value ?? "");
            }
        }
    }

    public override string Database => database.Name;

    public override string DataSource => "loom";

    public override string ServerVersion => typeof(LoomConnection).Assembly.GetName().Version!.ToString(3);

    public override ConnectionState State => state;

    public CommandLimits LimitsOf(int? seconds, CancellationToken ct) =>
        new(CommandLimits.TimeoutOf(seconds), MaxQueryBytes, ct);

    public override void ChangeDatabase(string databaseName) =>
        throw new NotSupportedException(
            "A context of Loom has no connection string, and cannot change its database. Create another context with UseLoom(store, name)."
        );

    public override void Open() => state = ConnectionState.Open;

    public override void Close() => CloseAsync().Block();

    public override Task CloseAsync()
    {
        state = ConnectionState.Closed;
        foreach (RowBatches abandoned in Unfinished)
        {
            abandoned.Abandon();
        }

        Unfinished.Clear();
        return Session.RollBackAsync();
    }

    public override async ValueTask DisposeAsync()
    {
        await CloseAsync().ConfigureAwait(false);
        await base.DisposeAsync().ConfigureAwait(false);
    }

    protected override DbCommand CreateDbCommand() => new LoomCommand { Connection = this };

    protected override DbTransaction BeginDbTransaction(IsolationLevel isolationLevel)
    {
        if (Session.Transaction is not null)
        {
            throw new InvalidOperationException(
                "The connection has a transaction already. Commit that first, or create a savepoint."
            );
        }

        IsolationLevel level =
            isolationLevel == IsolationLevel.Unspecified ? IsolationLevel.ReadCommitted : isolationLevel;
        Session.Transaction = new(database, level, new(LimitsOf(seconds: null, default)));
        return new LoomDbTransaction(this, Session.Transaction, level);
    }

    protected override void Dispose(bool disposing)
    {
        if (disposing)
        {
            Close();
        }

        base.Dispose(disposing);
    }
}

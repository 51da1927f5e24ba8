using System.Data;
using System.Data.Common;
using Loom.Testing;
using Loom.TestSupport;
using Microsoft.EntityFrameworkCore;
using NUnit.Framework;

namespace Loom.EntityFrameworkCore.Tests.Differential;

/// <summary>The faults that the comparison with PostgreSQL has found, each with PostgreSQL's outcome.</summary>
internal sealed class FoundTests
{
    private LoomTestStore store;
    private Accounts db;
    private Accounts other;

    [SetUp]
    public async Task AddTwoAccounts()
    {
        store = new();
        DbContextOptions options = new DbContextOptionsBuilder().UseLoom(store.Store).Options;
        db = new(options);
        other = new(options);
        db.AddRange(new Account(1, 10, 1, null), new Account(2, 20, 2, null));
        await db.SaveChangesAsync();
        db.ChangeTracker.Clear();
    }

    [TearDown]
    public async Task Close()
    {
        await db.DisposeAsync();
        await other.DisposeAsync();
        await store.DisposeAsync();
    }

    [Test]
    public async Task A_statement_that_breaks_a_foreign_key_and_in_a_later_row_a_unique_index_reports_the_duplicate()
    {
        db.Add(new Account(3, 30, 3, null));
        await db.SaveChangesAsync();

        Task update = db.All.ExecuteUpdateAsync(set =>
            set.SetProperty(one => one.ParentId, 9).SetProperty(one => one.Code, one => one.Id == 1 ? 1 : 7)
        );

        Assert.That(await StateOfAsync(update), Is.EqualTo(LoomSqlStates.UniqueViolation));
    }

    [Test]
    public async Task An_insert_waits_for_the_transaction_that_deletes_its_duplicate(
        [Values] bool sharesKey,
        [Values] bool inTransaction,
        [Values] bool deleteCommits
    )
    {
        await other.Database.BeginTransactionAsync();
        await other.All.Where(one => one.Id == 1).ExecuteDeleteAsync();
        if (inTransaction)
        {
            await db.Database.BeginTransactionAsync();
        }

        db.Add(sharesKey ? new Account(1, 0, null, null) : new Account(3, 0, 1, null));
        Task insert = db.SaveChangesAsync();
        await Wait.UntilAsync(() => insert.IsCompleted || LoomStage.HasWaiters(store.Store, 1));
        await (deleteCommits ? other.Database.CommitTransactionAsync() : other.Database.RollbackTransactionAsync());

        Assert.That(await StateOfAsync(insert), Is.EqualTo(deleteCommits ? null : LoomSqlStates.UniqueViolation));
    }

    /// <summary>PostgreSQL inserts the row. Loom cannot, but its error must be one that a retry cures.</summary>
    [Test]
    public async Task A_duplicate_that_only_the_snapshot_has_is_a_conflict()
    {
        await db.Database.BeginTransactionAsync(IsolationLevel.RepeatableRead);
        await db.All.CountAsync();
        await other.All.Where(one => one.Id == 1).ExecuteDeleteAsync();

        db.Add(new Account(1, 0, null, null));

        Assert.That(await StateOfAsync(db.SaveChangesAsync()), Is.EqualTo(LoomSqlStates.SerializationFailure));
    }

    private static async Task<string?> StateOfAsync(Task statement)
    {
        try
        {
            await statement;
            return null;
        }
        catch (Exception error) when (error.GetBaseException() is DbException cause)
        {
            return cause.SqlState;
        }
    }
}

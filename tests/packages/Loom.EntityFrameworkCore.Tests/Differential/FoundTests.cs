using System.Data.Common;
using Loom.Testing;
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

        Task update = db.All.ExecuteUpdateAsync(set => set.SetProperty(one => one.ParentId, 9).SetProperty(one => one.Code, one => one.Id == 1 ? 1 : 7));

        Assert.That(await StateOfAsync(update), Is.EqualTo(LoomSqlStates.UniqueViolation));
    }

    private static async Task<string?> StateOfAsync(Task statement)
    {
        await statement.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return (statement.Exception?.GetBaseException() as DbException)?.SqlState;
    }
}

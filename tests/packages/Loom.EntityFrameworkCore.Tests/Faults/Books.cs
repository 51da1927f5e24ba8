using System.ComponentModel.DataAnnotations;
using Microsoft.EntityFrameworkCore;

namespace Loom.EntityFrameworkCore.Tests.Faults;

/// <summary>The tables of the workload. Only primary keys are unique, so a write that is applied twice leaves two rows.</summary>
internal sealed class Books(DbContextOptions<Books> options) : DbContext(options)
{
    public const int AccountCount = 6;
    public const string InvoiceCounter = "invoices";
    public const string SharedCounter = "shared";

    public DbSet<Mark> Marks => Set<Mark>();

    public DbSet<Parent> Parents => Set<Parent>();

    public DbSet<Child> Children => Set<Child>();

    public DbSet<Account> Accounts => Set<Account>();

    public DbSet<Counter> Counters => Set<Counter>();

    protected override void OnModelCreating(ModelBuilder modelBuilder)
    {
        modelBuilder.Entity<Account>().HasData(Enumerable.Range(1, AccountCount).Select(id => new Account { Id = id }));
        modelBuilder.Entity<Counter>().HasData(new Counter { Id = InvoiceCounter }, new Counter { Id = SharedCounter });
    }

    /// <summary>Commits with the other rows of a call, and says what those are. The marks must explain all tables.</summary>
    internal sealed class Mark
    {
        public long Id { get; set; }

        public required string Call { get; set; }

        public Work Work { get; set; }

        /// <summary>The id of the parent, the id of the account that pays, or the number of the invoice.</summary>
        public long Subject { get; set; }

        public int Payee { get; set; }
    }

    internal sealed class Parent
    {
        public long Id { get; set; }

        public required string Call { get; set; }

        public List<Child> Children { get; } = [];
    }

    internal sealed class Child
    {
        public long Id { get; set; }

        public long ParentId { get; set; }

        public required string Call { get; set; }
    }

    internal sealed class Account
    {
        public int Id { get; set; }

        public int Balance { get; set; }

        [ConcurrencyCheck]
        public int Version { get; set; }
    }

    internal sealed class Counter
    {
        public required string Id { get; set; }

        public long Value { get; set; }
    }
}

internal enum Work
{
    /// <summary>Inserts a parent with two children, and enqueues a job in the same commit.</summary>
    AddFamily,

    /// <summary>Inserts a child of one of the oldest parents, which others are deleting.</summary>
    AddChild,

    /// <summary>Deletes one of the oldest parents, and leaves its children to the cascade.</summary>
    DeleteFamily,

    /// <summary>Moves one unit between two accounts, which have concurrency tokens.</summary>
    Transfer,

    /// <summary>In a transaction, raises a counter and then reads it as the number of an invoice.</summary>
    Invoice,

    /// <summary>Raises the shared counter and that of its own process, with one ExecuteUpdate. It has no mark.</summary>
    Count,
}

internal enum Outcome
{
    /// <summary>The call has no answer, or the answer 08007.</summary>
    Unknown,
    Acknowledged,
    Refused,
}

/// <summary>The payload of a job.</summary>
internal sealed record Greeting(string Call, long ParentId);

/// <summary>All that one replica holds.</summary>
internal sealed record Contents(
    Books.Mark[] Marks,
    Books.Parent[] Parents,
    Books.Child[] Children,
    Books.Account[] Accounts,
    Books.Counter[] Counters,
    Greeting[] Jobs
);

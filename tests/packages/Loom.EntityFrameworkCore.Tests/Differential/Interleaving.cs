using System.Data;
using Microsoft.EntityFrameworkCore;

namespace Loom.EntityFrameworkCore.Tests.Differential;

internal enum Verb
{
    Read,
    ReadRich,
    Add,
    AddToRich,
    SetCode,
    SetParent,
    Insert,
    Delete,
    Commit,
    RollBack,
}

/// <summary>A row of the one table of the interleavings. Its code is unique, and it is deleted with its parent.</summary>
internal sealed record Account(int Id, int Balance, int? Code, int? ParentId)
{
    public override string ToString() => $"{Id}:{Balance}/{Code}/{ParentId}";
}

internal sealed class Accounts(DbContextOptions options) : DbContext(options)
{
    public DbSet<Account> All => Set<Account>();

    protected override void OnModelCreating(ModelBuilder modelBuilder) =>
        modelBuilder.Entity<Account>(account =>
        {
            account.Property(one => one.Id).ValueGeneratedNever();
            account.HasIndex(one => one.Code).IsUnique();
            account.HasOne<Account>().WithMany().HasForeignKey(one => one.ParentId).OnDelete(DeleteBehavior.Cascade);
        });
}

/// <summary>One statement of one caller. <paramref name="Values"/> has the id of its row, and the values that it writes.</summary>
internal sealed record Move(int Number, int Caller, Verb Verb, Account Values)
{
    public const string Done = "done";

    private const int Rich = 10;

    public bool Reads => Verb is Verb.Read or Verb.ReadRich;

    public bool Ends => Verb is Verb.Commit or Verb.RollBack;

    public bool Finds(Account row) =>
        Verb is Verb.ReadRich or Verb.AddToRich ? row.Balance >= Rich : row.Id == Values.Id;

    /// <summary>Returns what a write makes of a row that it has found.</summary>
    public Account? Change(Account row) =>
        Verb switch
        {
            Verb.Add or Verb.AddToRich => row with { Balance = row.Balance + Values.Balance },
            Verb.SetCode => row with { Code = Values.Code },
            Verb.SetParent => row with { ParentId = Values.ParentId },
            _ => null,
        };

    public async Task<string> RunAsync(Accounts db)
    {
        // The range of ids makes PostgreSQL lock the rows in the order of their keys, as Loom does.
        IQueryable<Account> rows = Verb is Verb.ReadRich or Verb.AddToRich
            ? db.All.Where(one => one.Id > 0 && one.Balance >= Rich)
            : db.All.Where(one => one.Id == Values.Id);
        if (Ends)
        {
            await (Verb == Verb.Commit ? db.Database.CommitTransactionAsync() : db.Database.RollbackTransactionAsync());
            return Done;
        }

        if (Reads)
        {
            return string.Join(' ', await rows.AsNoTracking().OrderBy(one => one.Id).ToListAsync());
        }

        db.ChangeTracker.Clear();
        return Shown.Value(
            await (
                Verb switch
                {
                    Verb.Insert => db.Add(Values with { }).Context.SaveChangesAsync(),
                    Verb.Delete => rows.ExecuteDeleteAsync(),
                    Verb.SetCode => rows.ExecuteUpdateAsync(set => set.SetProperty(one => one.Code, Values.Code)),
                    Verb.SetParent => rows.ExecuteUpdateAsync(set =>
                        set.SetProperty(one => one.ParentId, Values.ParentId)
                    ),
                    _ => rows.ExecuteUpdateAsync(set =>
                        set.SetProperty(one => one.Balance, one => one.Balance + Values.Balance)
                    ),
                }
            )
        );
    }

    public override string ToString() => $"{(char)('A' + Caller)} {Verb}{(Ends ? "" : $" {Values}")}";
}

/// <summary>The statements of two or three callers, in the order in which they are tried.</summary>
/// <param name="Level">The level of all transactions.</param>
/// <param name="InTransaction">For each caller, whether it has a transaction. Otherwise each statement commits alone.</param>
/// <param name="Rows">The rows at the start.</param>
/// <param name="Moves">The statements.</param>
/// <param name="HasParents">Whether rows refer to others.</param>
internal sealed record Interleaving(
    IsolationLevel Level,
    bool[] InTransaction,
    Account[] Rows,
    Move[] Moves,
    bool HasParents
)
{
    public const int MaxCallers = 3;

    /// <summary>Whether an id may be deleted and then be given to a new row.</summary>
    public bool ReusesIds => Moves.Any(one => one.Verb == Verb.Delete) && Moves.Any(one => one.Verb == Verb.Insert);

    public static Interleaving Draw(IsolationLevel level, Random random)
    {
        Verb[] balances = [Verb.Read, Verb.ReadRich, Verb.Add, Verb.Add, Verb.AddToRich];
        Verb[] verbs = random.Next(3) switch
        {
            0 => balances,
            1 => [.. balances, Verb.Insert, Verb.Insert, Verb.Delete, Verb.Delete, Verb.SetCode, Verb.SetCode],
            _ => [Verb.ReadRich, Verb.Add, Verb.Insert, Verb.Insert, Verb.Delete, Verb.Delete, Verb.SetParent],
        };
        bool hasParents = verbs.Contains(Verb.SetParent);
        bool[] inTransaction =
        [
            .. Enumerable.Range(0, random.Next(2, MaxCallers + 1)).Select(i => i == 0 || !random.OneIn(3)),
        ];
        List<Queue<Verb>> scripts = [.. inTransaction.Select(Script)];
        List<Move> moves = [];
        while (scripts.Exists(one => one.Count > 0))
        {
            (int caller, Queue<Verb> script) = random.Pick(scripts.Index().Where(one => one.Item.Count > 0));
            Verb verb = script.Dequeue();
            int id = verb == Verb.Insert ? random.Next(3, 6) : random.Next(1, verbs == balances ? 4 : 5);

            // A parent has a lower id than its children, so that no rows form a ring.
            int? parent = hasParents && id > 1 ? random.Next(1, Math.Min(id, 4)) : null;
            int? code = hasParents || random.OneIn(3) ? null : random.Next(1, 5);
            moves.Add(new(moves.Count, caller, verb, new(id, random.Pick([-7, -3, 6, 11]), code, parent)));
        }

        return new(
            level,
            inTransaction,
            [new(1, 10, 1, null), new(2, 15, 2, null), new(3, 5, null, hasParents ? 1 : null)],
            [.. moves],
            hasParents
        );

        Queue<Verb> Script(bool isTransaction) =>
            new([
                .. Enumerable.Range(0, random.Next(1, 4)).Select(_ => random.Pick(verbs)),
                .. isTransaction ? [random.OneIn(6) ? Verb.RollBack : Verb.Commit] : Array.Empty<Verb>(),
            ]);
    }
}

/// <summary>A statement has started to wait, or has ended with an outcome.</summary>
internal sealed record Event(Move Move, string Outcome)
{
    public const string Waits = "waits";

    public bool IsError => Outcome.StartsWith("error", StringComparison.Ordinal);

    public override string ToString() => $"{Move} => {Outcome}";
}

/// <summary>What a database has made of an interleaving, and its rows at the end.</summary>
internal sealed record History(List<Event> Events, string Rows)
{
    public override string ToString() => $"{string.Join('\n', Events)}\nrows {Rows}";
}

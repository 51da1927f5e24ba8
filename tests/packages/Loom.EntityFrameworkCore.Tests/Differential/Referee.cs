using System.Data;
using Rows = System.Collections.Immutable.ImmutableSortedDictionary<
    int,
    Loom.EntityFrameworkCore.Tests.Differential.Account
>;

namespace Loom.EntityFrameworkCore.Tests.Differential;

/// <summary>Says whether an isolation level allows a history, by running it on rows in memory.</summary>
/// <remarks>
/// Any statement may wait or fail. One that succeeds must have seen the right rows, and a commit must lose no update and
/// break no key. The tests check this class too, with the histories of PostgreSQL.
/// </remarks>
internal sealed class Referee
{
    private readonly Interleaving play;
    private readonly Dictionary<int, Work> open = [];
    private readonly Dictionary<Move, int[]> foundBeforeWait = [];
    private readonly List<List<Event>> commits = [];
    private readonly Rows first;
    private Rows committed;

    private Referee(Interleaving play)
    {
        this.play = play;
        committed = first = Rows.Empty.AddRange(play.Rows.Select(row => KeyValuePair.Create(row.Id, row)));
    }

    /// <summary>Returns what is wrong with a history, or null.</summary>
    public static string? Judge(Interleaving play, History history)
    {
        Referee referee = new(play);
        return history
            .Events.Select(one => referee.Follow(one) is { } fault ? $"{one}: {fault}" : null)
            .FirstOrDefault(fault => fault is not null)
            ?? (
                Show(referee.committed.Values) != history.Rows
                    ? $"the rows should be {Show(referee.committed.Values)}"
                    : null
            )
            ?? (
                referee.MustBeSerial && !referee.HasSerialOrder(referee.first, referee.commits)
                    ? "no serial order has these outcomes"
                    : null
            );
    }

    /// <summary>A statement without a transaction runs at ReadCommitted, and PostgreSQL ignores it in its checks.</summary>
    private bool MustBeSerial => play.Level == IsolationLevel.Serializable && !play.InTransaction.Contains(false);

    private static string Show(IEnumerable<Account> rows) => string.Join(' ', rows);

    private static Rows WithoutChildren(Rows rows, IEnumerable<int> deleted)
    {
        int[] children =
        [
            .. rows.Values.Where(row => row.ParentId is { } parent && deleted.Contains(parent)).Select(row => row.Id),
        ];
        return children.Length == 0 ? rows : WithoutChildren(rows.RemoveRange(children), children);
    }

    private static (Rows Rows, string Outcome) Run(Move move, Rows rows, int[]? only)
    {
        Account[] found = [.. rows.Values.Where(row => move.Finds(row) && only?.Contains(row.Id) != false)];
        int[] ids = Array.ConvertAll(found, row => row.Id);
        return move.Verb switch
        {
            Verb.Read or Verb.ReadRich => (rows, Show(found)),
            Verb.Insert => rows.ContainsKey(move.Values.Id)
                ? (rows, "a duplicate")
                : (rows.Add(move.Values.Id, move.Values with { }), "1"),
            Verb.Delete => (WithoutChildren(rows.RemoveRange(ids), ids), Shown.Value(ids.Length)),
            _ => (
                rows.RemoveRange(ids).AddRange(found.Select(row => KeyValuePair.Create(row.Id, move.Change(row)!))),
                Shown.Value(ids.Length)
            ),
        };
    }

    private static Rows With(Rows rows, Dictionary<int, Account?> writes) =>
        writes.Aggregate(rows, (all, write) =>
            write.Value is null ? all.Remove(write.Key) : all.Remove(write.Key).Add(write.Key, write.Value)
        );

    private string? Follow(Event next)
    {
        Move move = next.Move;
        bool inTransaction = play.InTransaction[move.Caller];
        if (next.IsError || move.Verb == Verb.RollBack)
        {
            open.Remove(move.Caller);
            return null;
        }

        if (!open.TryGetValue(move.Caller, out Work? work))
        {
            open[move.Caller] = work = new(
                inTransaction && play.Level != IsolationLevel.ReadCommitted ? committed : null
            );
        }

        Rows view = With(work.Snapshot ?? committed, work.Writes);
        if (next.Outcome == Event.Waits)
        {
            // After a wait, a statement tests only the rows that it has found before.
            foundBeforeWait[move] = [.. view.Values.Where(move.Finds).Select(row => row.Id)];
            return null;
        }

        if (move.Verb != Verb.Commit)
        {
            (Rows after, string outcome) = Run(move, view, foundBeforeWait.GetValueOrDefault(move));
            if (outcome != next.Outcome)
            {
                return $"it should give {outcome}";
            }

            foreach (
                int id in view
                    .Keys.Union(after.Keys)
                    .Where(id => !ReferenceEquals(view.GetValueOrDefault(id), after.GetValueOrDefault(id)))
            )
            {
                work.Bases.TryAdd(id, view.GetValueOrDefault(id));
                work.Writes[id] = after.GetValueOrDefault(id);
            }

            work.Events.Add(next);
        }

        return move.Verb == Verb.Commit || !inTransaction ? Commit(move.Caller, work) : null;
    }

    private string? Commit(int caller, Work work)
    {
        open.Remove(caller);
        commits.Add(work.Events);

        // A row that it has inserted and deleted again has left no trace.
        Dictionary<int, Account?> writes = work
            .Writes.Where(one => one.Value is not null || work.Bases[one.Key] is not null)
            .ToDictionary();
        if (
            writes.Keys.Any(id =>
                work.Bases[id] is { } basis
                    ? !ReferenceEquals(basis, committed.GetValueOrDefault(id))
                    : committed.ContainsKey(id)
            )
        )
        {
            return "it overwrites a row that it has not seen";
        }

        committed = WithoutChildren(
            With(committed, writes),
            [.. writes.Where(one => one.Value is null).Select(one => one.Key)]
        );
        return committed.Values.Any(row => row.ParentId is { } parent && !committed.ContainsKey(parent))
                ? "it leaves an orphan"
            : committed.Values.Select(row => row.Code).OfType<int>().CountBy(code => code).Any(one => one.Value > 1)
                ? "it leaves a duplicate"
            : null;
    }

    private bool HasSerialOrder(Rows rows, List<List<Event>> rest) =>
        rest.Count == 0
            ? Show(rows.Values) == Show(committed.Values)
            : rest.Exists(next =>
                RunAlone(rows, next) is { } after && HasSerialOrder(after, rest.FindAll(other => other != next))
            );

    private static Rows? RunAlone(Rows rows, List<Event> events)
    {
        foreach (Event one in events)
        {
            (rows, string outcome) = Run(one.Move, rows, only: null);
            if (outcome != one.Outcome)
            {
                return null;
            }
        }

        return rows;
    }

    /// <summary>An open transaction, with the rows that it reads if those are not the newest.</summary>
    private sealed record Work(Rows? Snapshot)
    {
        public Dictionary<int, Account?> Writes { get; } = [];

        /// <summary>Each written row as it was before. Each version of a row is an object of its own.</summary>
        public Dictionary<int, Account?> Bases { get; } = [];

        public List<Event> Events { get; } = [];
    }
}

using System.Data;
using Loom.Testing;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.EntityFrameworkCore.Tests.Differential;

/// <summary>Plays drawn interleavings of transactions step by step, in a real PostgreSQL and in Loom.</summary>
[Category(Tier.Slow)]
[NonParallelizable]
internal sealed class InterleavingTests
{
    private const string Conflict = $"error {LoomSqlStates.SerializationFailure}";
    private const string Deadlock = $"error {LoomSqlStates.DeadlockDetected}";
    private const string Duplicate = $"error {LoomSqlStates.UniqueViolation}";
    private const string Unknown = "UNKNOWN";

    private PostgresServer? server;

    [OneTimeSetUp]
    public void StartPostgres()
    {
        server = new();
        server.Start(PostgresStage.Settings);
    }

    [OneTimeTearDown]
    public void StopPostgres() => server?.Dispose();

    [TestCase(IsolationLevel.ReadCommitted)]
    [TestCase(IsolationLevel.RepeatableRead)]
    [TestCase(IsolationLevel.Serializable)]
    public async Task Transactions_end_as_on_PostgreSQL_or_as_their_level_allows(IsolationLevel level)
    {
        await using LoomTestStore store = new();
        await using PostgresStage postgres = new(server!);
        await using LoomStage loom = new(store.Store);
        await postgres.OpenAsync();
        await loom.OpenAsync();
        List<(string Kind, int Seed)> results = [];
        List<string> faults = [];
        foreach (int seed in Draws.Seeds(30))
        {
            Interleaving play = Interleaving.Draw(level, new(seed));
            History expected = await postgres.PlayAsync(play, play.Moves);
            History actual = await loom.PlayAsync(play, expected.Events.Select(one => one.Move).Union(play.Moves));
            string story =
                $"Seed {seed} (LOOM_SEEDS={seed}), transactions {Shown.Value(play.InTransaction)}\n--- PostgreSQL:\n{expected}\n--- Loom:\n{actual}";
            string kind = Difference(play, expected, actual);
            results.Add((kind, seed));
            if (kind.StartsWith(Unknown, StringComparison.Ordinal))
            {
                faults.Add($"{kind}\n{story}");
            }

            // PostgreSQL tells a new row from a deleted one with the same id, and a snapshot may then have both.
            if (!play.ReusesIds && Referee.Judge(play, expected) is { } own)
            {
                faults.Add($"The referee rejects PostgreSQL. {own}\n{story}");
            }

            if (Referee.Judge(play, actual) is { } fault)
            {
                faults.Add($"{level} does not allow this. {fault}\n{story}");
            }
        }

        foreach (
            IGrouping<string, (string Kind, int Seed)> kind in results
                .GroupBy(one => one.Kind)
                .OrderBy(one => one.Key, StringComparer.Ordinal)
        )
        {
            await TestContext.Out.WriteLineAsync($"{kind.Count(), 5} {kind.Key}, as with seed {kind.First().Seed}");
        }

        if (faults.Count > 0)
        {
            Assert.Fail(
                $"{faults.Count} faults. The shortest:\n{string.Join("\n\n", faults.OrderBy(one => one.Length).Take(4))}"
            );
        }
    }

    /// <summary>Names the first event in which two histories differ, and says whether more has failed on Loom.</summary>
    private static string Difference(Interleaving play, History expected, History actual)
    {
        (Event? theirs, Event? ours) = expected
            .Events.Zip(actual.Events)
            .FirstOrDefault(pair => pair.First != pair.Second);
        if (theirs is null)
        {
            return expected.Events.Exists(one => one.Outcome == Deadlock) ? "same, with a deadlock"
                : expected.Events.Exists(one => one.Outcome == Event.Waits) ? "same, with a wait"
                : "same";
        }

        int surplus = actual.Events.Count(one => one.IsError) - expected.Events.Count(one => one.IsError);
        string errors =
            surplus > 0 ? "more"
            : surplus < 0 ? "fewer"
            : "as many";
        string start =
            theirs.Move == ours.Move
                ? $"{ours.Move.Verb} {Brief(ours)} where PostgreSQL {Brief(theirs)}"
                : "another statement wakes";
        return $"{Reason(play, [.. expected.Events.TakeWhile(one => one != theirs)], theirs, ours) ?? Unknown}: {start}; {errors} errors on Loom";

        static string Brief(Event one) =>
            one.IsError ? $"has {one.Outcome}"
            : one.Outcome == Event.Waits ? one.Outcome
            : "succeeds";
    }

    /// <summary>Returns why Loom may leave PostgreSQL's path with this event, or null if it may not.</summary>
    private static string? Reason(Interleaving play, Event[] before, Event theirs, Event ours)
    {
        bool hasSnapshot = play.Level != IsolationLevel.ReadCommitted;
        bool isSameMove = theirs.Move == ours.Move;
        bool takesValue = ours.Move.Verb is Verb.Insert or Verb.SetCode;
        bool usesReference = play.HasParents && theirs.Move.Verb is Verb.Insert or Verb.SetParent or Verb.Delete;
        bool codeWaits = before
            .GroupBy(one => one.Move)
            .Any(one => one.Key.Verb == Verb.SetCode && one.Last().Outcome == Event.Waits);
        return (theirs.Outcome, ours.Outcome) switch
        {
            (Event.Waits or Deadlock, _) when usesReference => "a child does not lock its parent",
            (Event.Waits, Duplicate) when ours.Move.Verb == Verb.SetCode =>
                "a statement that meets a duplicate does not lock its own row",
            (Event.Waits or Deadlock, _) when codeWaits =>
                "a statement that meets a duplicate does not lock its own row",
            (Conflict, _) when hasSnapshot && (!isSameMove || ours.Outcome is Event.Waits or Deadlock) =>
                "a changed row is found after all waits",
            (_, Conflict) when play.Level == IsolationLevel.Serializable && ours.Move.Verb == Verb.Commit =>
                "Serializable checks all reads at the commit",
            (Conflict, _) when play.Level == IsolationLevel.Serializable => "PostgreSQL finds a conflict sooner",
            (_, Conflict) when hasSnapshot && (takesValue || usesReference) =>
                "a rule meets a row that has changed since the snapshot",
            _ when hasSnapshot && isSameMove && (takesValue || usesReference) && (theirs.IsError || ours.IsError) =>
                "rules see the snapshot until the commit",
            _ when play.ReusesIds
                    && isSameMove
                    && !hasSnapshot
                    && !theirs.IsError
                    && !ours.IsError
                    && theirs.Outcome != Event.Waits
                    && ours.Outcome != Event.Waits => "a waiter finds the new row that has its row's id",
            _ => null,
        };
    }
}

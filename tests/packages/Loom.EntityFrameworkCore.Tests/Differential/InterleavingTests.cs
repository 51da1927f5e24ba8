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
        List<(string Kind, int Seed, string Story)> results = [];
        List<string> faults = [];
        foreach (int seed in Draws.Seeds(40))
        {
            Interleaving play = Interleaving.Draw(level, new(seed));
            History expected = await postgres.PlayAsync(play, play.Moves);
            History actual = await loom.PlayAsync(play, expected.Events.Select(one => one.Move).Union(play.Moves));
            string story = $"Seed {seed} (LOOM_SEEDS={seed}), transactions {Shown.Value(play.InTransaction)}\n--- PostgreSQL:\n{expected}\n--- Loom:\n{actual}";
            string kind = Difference(expected, actual);
            results.Add((kind, seed, story));
            if (Referee.Judge(play, expected) is { } own)
            {
                faults.Add($"The referee rejects PostgreSQL. {own}\n{story}");
            }

            if (Referee.Judge(play, actual) is { } fault)
            {
                faults.Add($"{level} does not allow this. {fault}\n{story}");
            }
        }

        foreach (IGrouping<string, (string Kind, int Seed, string Story)> kind in results.GroupBy(one => one.Kind).OrderBy(one => one.Key, StringComparer.Ordinal))
        {
            await TestContext.Out.WriteLineAsync($"{kind.Count(), 5} {kind.Key}, as with seed {kind.First().Seed}");
            await File.AppendAllTextAsync("/tmp/diff-stories.log", $"\n#### {level} {kind.Key}\n{kind.MinBy(one => one.Story.Length).Story}\n"); // TEMP
        }

        Assert.That(faults, Is.Empty, string.Join("\n\n", faults.OrderBy(one => one.Length).Take(4)));
    }

    /// <summary>Names the first event in which two histories differ, and says whether more has failed on Loom.</summary>
    private static string Difference(History expected, History actual)
    {
        (Event? theirs, Event? ours) = expected.Events.Zip(actual.Events).FirstOrDefault(pair => pair.First != pair.Second);
        if (theirs is null)
        {
            return expected.Events.Exists(one => one.Outcome == Event.Waits) ? "same, with a wait" : "same";
        }

        int surplus = actual.Events.Count(one => one.IsError) - expected.Events.Count(one => one.IsError);
        string start = theirs.Move == ours.Move ? $"{ours.Move.Verb} {Brief(ours)} where PostgreSQL {Brief(theirs)}" : "another statement wakes";
        return $"{(surplus > 0 ? "more errors" : surplus < 0 ? "fewer errors" : "as many errors")}: {start}";

        static string Brief(Event one) => one.IsError ? $"has {one.Outcome}" : one.Outcome == Event.Waits ? one.Outcome : "succeeds";
    }
}

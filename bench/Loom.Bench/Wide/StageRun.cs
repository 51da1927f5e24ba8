using System.Diagnostics;
using static System.FormattableString;
using Round = System.Collections.Generic.Dictionary<Loom.Bench.Wide.Contestant, Loom.Bench.Wide.Turn>;

namespace Loom.Bench.Wide;

/// <summary>Loads the data of a stage, lets the sides of each match take turns, and compares all their answers.</summary>
internal sealed class StageRun(Stage stage, Deployments deployments, WideOptions options, CancellationToken token)
{
    /// <summary>The most calls for each caller whose rows are compared whole, before a match is timed.</summary>
    private const int CheckedCalls = 20;

    /// <summary>A side is warm when .NET's compiler takes at most this share of its CPU time.</summary>
    private const double WarmShare = 0.03;

    private int nextRound;
    private int nextCall;

    public async Task<List<Gap>> RunAsync()
    {
        await LoadAsync();
        List<Gap> gaps = [];
        foreach (Match match in stage.Matches)
        {
            List<Round> rounds = await MeasureAsync(match);
            foreach (Contestant loom in match.Looms)
            {
                gaps.Add(new Gap(stage, match, loom, [.. rounds.Select(round => (round[loom], round[match.Peer]))]));
                await Console.Error.WriteLineAsync(WideReport.Row(gaps[^1]), CancellationToken.None);
            }
        }

        await CompareStatesAsync();
        return gaps;
    }

    private async Task LoadAsync()
    {
        await Console.Error.WriteLineAsync($"loading {stage.Title}", CancellationToken.None);
        foreach (Deployment deployment in stage.Contestants.Select(one => deployments[one]).Distinct())
        {
            await deployment.OpenAsync(stage.Shape, stage.Records, token);
        }

        foreach (Contestant contestant in stage.Contestants)
        {
            await deployments[contestant].LoadAsync(contestant.Side, token);
        }
    }

    private async Task<List<Round>> MeasureAsync(Match match)
    {
        Stopwatch clock = Stopwatch.StartNew();

        // Loom's code is still cold, so it is likely the slowest.
        Round last = await PlayAsync(match, [.. match.Looms, match.Peer], isCheck: true);

        // A check also runs code that the timed calls do not, so only a later round can show that a side is warm.
        Contestant[] cold = match.Contestants;
        while (cold.Length > 0 && clock.Elapsed < options.WarmUp)
        {
            Round round = await PlayAsync(match, IsInLockstep(match) ? SlowestFirst(last) : cold);
            cold = [.. round.Keys.Where(one => round[one].CompilerShare > WarmShare)];
            last = IsInLockstep(match) ? round : last;
        }

        clock.Restart();
        List<Round> rounds = [];
        do
        {
            // Each round starts with another side, so that none always inherits the caches of the same one.
            int first = rounds.Count % match.Contestants.Length;
            Contestant[] rotated = [.. match.Contestants[first..], .. match.Contestants[..first]];
            rounds.Add(last = await PlayAsync(match, IsInLockstep(match) ? SlowestFirst(last) : rotated));
        } while (rounds.Count < options.Rounds && clock.Elapsed < options.Patience);

        return rounds;

        static Contestant[] SlowestFirst(Round round) =>
            [.. round.Keys.OrderByDescending(one => round[one].TimePerCall)];
    }

    /// <summary>Whether all sides must make as many calls as the first one, so that their data stays the same.</summary>
    private bool IsInLockstep(Match match) => match.Case.Writes && stage.HasState;

    /// <summary>Gives each contestant one turn, in their order. All start with the same call.</summary>
    private async Task<Round> PlayAsync(Match match, Contestant[] contestants, bool isCheck = false)
    {
        int maxCalls = isCheck ? CheckedCalls * match.Callers : int.MaxValue;
        TurnOrder order = new(
            match.Case.Name,
            new Call(default, nextRound++, nextCall, Caller: 0, isCheck),
            match.Callers,
            match.Case.IsSingleCall ? 1 : maxCalls,
            // In lockstep the faster sides get less time, so the slowest gets more.
            options.Turn.TotalSeconds * (IsInLockstep(match) ? 2 : 1)
        );
        Round round = [];
        foreach (Contestant contestant in contestants)
        {
            order = order with { First = order.First with { Side = contestant.Side } };
            round[contestant] = await deployments[contestant].TakeTurnAsync(match.Case, order, token);
            if (IsInLockstep(match))
            {
                order = order with { MaxCalls = round[contestant].Answers.Length, MaxSeconds = double.MaxValue };
            }
        }

        CompareAnswers(match, round);
        nextCall += round.Values.Max(turn => turn.Answers.Length);
        return round;
    }

    /// <summary>Compares each call that both a side of Loom and the peer have made in a round.</summary>
    private void CompareAnswers(Match match, Round round)
    {
        if (round.GetValueOrDefault(match.Peer) is not { } theirs)
        {
            return;
        }

        foreach ((Contestant loom, Turn ours) in round)
        {
            foreach ((int index, (Answer First, Answer Second) both) in ours.Answers.Zip(theirs.Answers).Index())
            {
                if (both.First != both.Second)
                {
                    throw Mismatch(
                        Invariant($"call {nextCall + index} of '{match.Case.Name}'"),
                        loom,
                        match.Peer,
                        both
                    );
                }
            }

            if (ours.Left != theirs.Left)
            {
                throw Mismatch($"what '{match.Case.Name}' has left", loom, match.Peer, (ours.Left, theirs.Left));
            }
        }
    }

    /// <summary>Compares all records of the sides that have written. Bulk work has compared its own tables already.</summary>
    private async Task CompareStatesAsync()
    {
        IEnumerable<Match> writes = stage.Matches.Where(match => IsInLockstep(match) && !match.Case.IsSingleCall);
        foreach (Match match in writes.DistinctBy(match => match.Peer))
        {
            Answer theirs = await deployments[match.Peer].ReadStateAsync(match.Peer.Side, token);
            foreach (Contestant loom in match.Looms)
            {
                Answer ours = await deployments[loom].ReadStateAsync(loom.Side, token);
                if (ours != theirs)
                {
                    throw Mismatch("the records after all writes", loom, match.Peer, (ours, theirs));
                }
            }
        }
    }

    private InvalidDataException Mismatch(
        string what,
        Contestant loom,
        Contestant peer,
        (Answer Loom, Answer Peer) both
    ) => new($"{stage.Title}: the sides differ in {what}.\n{loom.Label}: {both.Loom}\n{peer.Label}: {both.Peer}");
}

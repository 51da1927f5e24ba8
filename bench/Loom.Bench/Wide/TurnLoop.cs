using System.Diagnostics;

namespace Loom.Bench.Wide;

/// <summary>The callers of one turn. Each takes the next number when its previous call has ended.</summary>
internal sealed class TurnLoop(Case running, TurnOrder order)
{
    private readonly List<(int Index, Answer Answer)>[] answers = new List<(int, Answer)>[order.Callers];
    private int taken;

    /// <summary>The answers in the order of their calls.</summary>
    public Answer[] Answers =>
        [.. answers.SelectMany(ofCaller => ofCaller).OrderBy(one => one.Index).Select(one => one.Answer)];

    /// <returns>The seconds that all callers together have waited for their calls.</returns>
    public async Task<double> RunAsync()
    {
        Stopwatch clock = Stopwatch.StartNew();
        double[] waited = await Task.WhenAll(
            Enumerable.Range(0, order.Callers).Select(caller => Task.Run(() => RepeatAsync(caller, clock)))
        );
        return waited.Sum();
    }

    private async Task<double> RepeatAsync(int caller, Stopwatch clock)
    {
        CallAsync call = running.On(order.First.Side)!;
        TimeSpan began = clock.Elapsed;
        answers[caller] = [];
        do
        {
            int index = Interlocked.Increment(ref taken) - 1;
            if (index >= order.MaxCalls)
            {
                break;
            }

            object? result = await call(order.First with { Number = order.First.Number + index, Caller = caller });
            answers[caller].Add((index, await Answer.OfAsync(result, running.IsOrdered, order.First.IsCheck)));
        } while (clock.Elapsed.TotalSeconds < order.MaxSeconds);

        return (clock.Elapsed - began).TotalSeconds;
    }
}

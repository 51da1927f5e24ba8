using System.Linq.Expressions;
using Loom.EntityFrameworkCore.Model;

namespace Loom.EntityFrameworkCore.Execution;

internal enum AggregateKind
{
    Count,
    Sum,
    Average,
    Min,
    Max,

    /// <summary>The values as one text, as <c>string.Join</c> gives it.</summary>
    Join,
}

/// <summary>A function of all rows of a group. It skips nulls.</summary>
/// <param name="Kind">The function.</param>
/// <param name="Argument">The value of a row, or null to count all rows.</param>
/// <param name="IsDistinct">Whether each value counts once.</param>
/// <param name="Slot">The slot for the result.</param>
internal sealed record Aggregate(AggregateKind Kind, Eval? Argument, bool IsDistinct, int Slot)
{
    /// <summary>The text between joined values.</summary>
    public Eval? Separator { get; init; }

    /// <summary>The values by which joined values are sorted.</summary>
    public Eval[] Keys { get; init; } = [];

    public bool[] Ascends { get; init; } = [];
}

/// <summary>The state of one aggregate in one group.</summary>
internal sealed class Total(Aggregate aggregate, Holding memory)
{
    private readonly HashSet<object?>? seen = aggregate.IsDistinct ? new(ValueEquality.Instance) : null;
    private readonly List<object>? texts = aggregate.Kind == AggregateKind.Join ? [] : null;
    private readonly SortKeys? textKeys = aggregate.Kind == AggregateKind.Join ? new(aggregate.Ascends, memory) : null;
    private long count;
    private object? value;

    // A box for each addition would double the time of a sum of decimals.
    private decimal? decimals;

    public void Add(PlanRun run)
    {
        if (
            (aggregate.Argument is { } argument ? argument(run) : Values.True) is not { } next
            || seen?.Add(next) == false
        )
        {
            return;
        }

        if (seen is not null)
        {
            memory.Add(32 + Values.Weigh(next));
        }

        count++;
        switch (aggregate.Kind)
        {
            case AggregateKind.Sum or AggregateKind.Average when next is decimal amount:
                decimals = (decimals ?? 0) + amount;
                break;
            case AggregateKind.Sum or AggregateKind.Average:
                next = next is float single ? (double)single : next;
                value = value is null ? next : Operators.Compute(ExpressionType.Add, value, next);
                break;
            case AggregateKind.Min when value is null || Values.Compare(next, value) < 0:
            case AggregateKind.Max when Values.Compare(next, value) > 0:
                memory.Add(Values.Weigh(next) - Values.Weigh(value));
                value = next;
                break;
            case AggregateKind.Join:
                texts!.Add(next);
                textKeys!.Add(run.Evaluate(aggregate.Keys));
                memory.Add(16 + Values.Weigh(next));
                break;
        }
    }

    public object? Result(PlanRun run) =>
        (aggregate.Kind, Folded()) switch
        {
            (AggregateKind.Count, _) => count,
            (AggregateKind.Join, _) => JoinTexts(run),
            (AggregateKind.Average, decimal sum) => sum / count,
            (AggregateKind.Average, { } sum) => Values.AsDouble(sum) / count,
            (_, var other) => other,
        };

    private object? Folded() =>
        decimals is not { } sum ? value
        : value is null ? sum
        : Operators.Compute(ExpressionType.Add, value, sum);

    private string JoinTexts(PlanRun run)
    {
        string separator = aggregate.Separator!(run) is { } given ? Values.AsText(given) : "";
        string[] parts = Array.ConvertAll(textKeys!.Sort(run.Meter), row => Values.AsText(texts![row]));
        Texts.RequireLength(parts.Sum(part => (long)part.Length + separator.Length));
        return string.Join(separator, parts);
    }
}

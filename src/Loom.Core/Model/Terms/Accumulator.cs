namespace Loom.Core.Model;

/// <summary>Computes one aggregate, such as a sum, over the elements of a list or the records of a group.</summary>
/// <remarks>As in LINQ, a sum, an average, a minimum and a maximum leave nulls out. Only a sum of nothing is not null.</remarks>
/// <param name="kind">The aggregate: <see cref="TermKind.Any"/> or one of the kinds after it.</param>
/// <param name="form">The kind of the result of a sum or an average.</param>
internal struct Accumulator(TermKind kind, ScalarKind form)
{
    private long count;
    private Scalar kept;
    private ExactSum sum;

    /// <summary>Whether further values cannot change the result.</summary>
    public readonly bool IsDecided => count > 0 && kind is TermKind.Any or TermKind.First;

    public readonly Scalar Result =>
        kind switch
        {
            TermKind.Any => Scalar.Of(count > 0),
            TermKind.Count => Scalar.Of(count),
            TermKind.Sum => sum.Total(form),
            TermKind.Average => count == 0 ? Scalar.Null : sum.Average(form, count),
            _ => kept,
        };

    /// <summary>What another accumulator needs to go on from here (<see cref="Merge"/>).</summary>
    public readonly Scalar[] State => [Scalar.Of(count), kept, .. sum.Parts];

    public void Add(in Scalar value)
    {
        if (value.IsNull && kind is >= TermKind.Sum and <= TermKind.Max)
        {
            return;
        }

        count++;
        if (kind is TermKind.Sum or TermKind.Average)
        {
            sum.Add(value);
        }
        else if (kind >= TermKind.Min)
        {
            Keep(value);
        }
    }

    /// <summary>Adds all values that another accumulator of the same aggregate has seen.</summary>
    public void Merge(Scalar[] state)
    {
        count += (long)state[0].Integer;
        if (!state[1].IsNull)
        {
            Keep(state[1]);
        }

        sum.Merge(state.AsSpan(2));
    }

    private void Keep(in Scalar value)
    {
        bool isBetter = kind switch
        {
            TermKind.Min => kept.IsNull || Scalar.Compare(value, kept) < 0,
            TermKind.Max => Scalar.Compare(value, kept) > 0,
            _ => true,
        };
        if (isBetter)
        {
            kept = value.Detach();
        }
    }
}

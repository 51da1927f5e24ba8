namespace Loom.Core.Model;

/// <summary>Adds numbers without rounding, and rounds only the total.</summary>
/// <remarks>
/// A sum that rounds at each step depends on the order of its numbers, and so on the index that a query has used: 0.1 + 0.2
/// + 0.3 differs from 0.3 + 0.2 + 0.1. Decimals round too, once they have 28 digits.
/// </remarks>
internal struct ExactSum
{
    private const decimal FractionUnit = 1e28m;

    // Integers, and the whole parts of the decimals that could not be added to the running sum exactly.
    private Int128 whole;

    // The rest of those decimals, in units of 1e-28.
    private Int128 fraction;
    private decimal running;

    // Doubles are kept as parts that do not overlap, the smallest first (Shewchuk's algorithm, which Python's fsum uses).
    private List<double>? partials;

    // The sum of infinities and NaNs, which would spoil the parts.
    private double special;

    /// <summary>What another sum needs to go on from here (<see cref="Merge"/>).</summary>
    public readonly Scalar[] Parts =>
        [
            Scalar.Of(fraction),
            Scalar.Of(whole),
            Scalar.Of(running),
            Scalar.Of(special),
            .. (partials ?? []).Select(Scalar.Of),
        ];

    public void Add(in Scalar value)
    {
        switch (value.Kind)
        {
            case ScalarKind.Decimal:
                Add(value.Decimal);
                break;
            case ScalarKind.Double:
                Add(value.Double);
                break;
            case ScalarKind.Integer:
                whole += value.Integer;
                break;
        }
    }

    public void Merge(ReadOnlySpan<Scalar> parts)
    {
        fraction += parts[0].Integer;
        foreach (Scalar part in parts[1..])
        {
            Add(part);
        }
    }

    /// <exception cref="OverflowException">The total is too large for a decimal.</exception>
    public readonly Scalar Total(ScalarKind kind) =>
        kind switch
        {
            ScalarKind.Decimal => Scalar.Of(TotalOfDecimals()),
            ScalarKind.Double => Scalar.Of(TotalOfDoubles()),
            _ => Scalar.Of(whole),
        };

    /// <summary>Returns the average. That of integers is a double, and only one of the two sums is not 0 then.</summary>
    public readonly Scalar Average(ScalarKind kind, long count) =>
        kind == ScalarKind.Decimal
            ? Scalar.Of(TotalOfDecimals() / count)
            : Scalar.Of((TotalOfDoubles() + (double)whole) / count);

    private void Add(decimal value)
    {
        const decimal Half = decimal.MaxValue / 2 - 1;

        // A decimal that has to round gives up digits behind the point.
        if (
            Math.Abs(running) < Half
            && Math.Abs(value) < Half
            && running + value is var next
            && next.Scale >= Math.Max(running.Scale, value.Scale)
        )
        {
            running = next;
            return;
        }

        Spill(value);
    }

    private void Spill(decimal value)
    {
        decimal truncated = decimal.Truncate(value);
        whole += (Int128)truncated;
        fraction += (Int128)((value - truncated) * FractionUnit);
    }

    private readonly decimal TotalOfDecimals()
    {
        if (whole == 0 && fraction == 0)
        {
            return running;
        }

        ExactSum all = this;
        all.Spill(running);
        (Int128 carry, Int128 rest) = Int128.DivRem(all.fraction, (Int128)FractionUnit);
        return (decimal)(all.whole + carry) + ((decimal)rest / FractionUnit);
    }

    private void Add(double value)
    {
        if (value == 0)
        {
            return;
        }

        partials ??= [];
        int kept = 0;
        for (int i = 0; i < partials.Count && double.IsFinite(value); i++)
        {
            double error = AddExactly(ref value, partials[i]);
            if (error != 0)
            {
                partials[kept++] = error;
            }
        }

        if (!double.IsFinite(value))
        {
            special += value;
            partials.Clear();
            return;
        }

        partials.RemoveRange(kept, partials.Count - kept);
        partials.Add(value);
    }

    /// <summary>Adds a number to a sum, and returns what the rounding has lost.</summary>
    private static double AddExactly(ref double sum, double value)
    {
        double before = sum;
        sum += value;
        return Math.Abs(before) >= Math.Abs(value) ? value - (sum - before) : before - (sum - value);
    }

    private readonly double TotalOfDoubles()
    {
        if (partials is null || !double.IsFinite(special))
        {
            return special;
        }

        double total = 0;
        double error = 0;
        int next = partials.Count - 1;
        for (; next >= 0 && error == 0; next--)
        {
            error = AddExactly(ref total, partials[next]);
        }

        // If the total lies halfway between two doubles, the smaller parts decide in which direction it is rounded.
        bool leansFurther = next >= 0 && Math.Sign(error) == Math.Sign(partials[next]);
        return leansFurther && (total + (2 * error)) - total == 2 * error ? total + (2 * error) : total;
    }
}

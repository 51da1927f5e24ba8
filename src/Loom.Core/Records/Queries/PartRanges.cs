using Loom.Core.Model;

namespace Loom.Core.Records;

/// <summary>Narrows the keys of a map, or the entries of an index, by one part after another.</summary>
/// <remarks>
/// Parts are joined by the byte 00, and no encoded value goes on with 00 or 01 where another ends. So all positions with the
/// value V in a part lie from V up to V 01. Each leading part that the query fixes multiplies the <see cref="Prefixes"/>.
/// The first other part may get bounds, which apply within each prefix: a range never leaves its tenant.
/// </remarks>
/// <param name="all">The range of all keys or entries.</param>
/// <param name="isIndex">Whether values are encoded as in an index, and not as in a key.</param>
internal sealed class PartRanges(KeyRange all, bool isIndex)
{
    /// <summary>A longer constant does not narrow a range, whose ends must stay valid keys whatever a visitor types.</summary>
    private const int MaxValueBytes = 1024;

    private byte[] lower = [];
    private byte[]? upper;

    /// <summary>The encoded values of the fixed parts, for each range in ascending order.</summary>
    public List<byte[][]> Prefixes { get; private set; } =
    [
        [],
    ];

    public static bool Fits(Scalar value) => value.Length <= MaxValueBytes;

    /// <summary>Returns whether a value can be written as a part. A key has no null, and no kind but those of keys.</summary>
    public bool CanEncode(Term part, Scalar value) =>
        Fits(value) && (isIndex ? value.Kind != ScalarKind.Json : value.Kind == part.FormKind);

    public byte[] Encode(in Scalar value) =>
        isIndex ? StoredScalars.WriteIndexed(value) : StoredScalars.WriteKey(value);

    /// <summary>Returns whether the encoded values of a part sort as the values do. Text in a key does not.</summary>
    public bool IsSorted(Term part) => isIndex || part.FormKind != ScalarKind.Text;

    /// <summary>Fixes the next part to these values, unless that makes too many ranges.</summary>
    public bool TryFix(Term part, Scalar[] values, long maxRanges)
    {
        if (!Array.TrueForAll(values, Fits) || (long)Prefixes.Count * values.Length > maxRanges)
        {
            return false;
        }

        List<byte[]> encoded = [.. values.Where(value => CanEncode(part, value)).Select(value => Encode(value))];
        encoded.Sort(static (x, y) => x.AsSpan().SequenceCompareTo(y));
        Prefixes = [.. from prefix in Prefixes from value in encoded select (byte[][])[.. prefix, value]];
        return true;
    }

    /// <summary>Bounds the first part that is not fixed.</summary>
    /// <param name="limit">A constraint on that part.</param>
    /// <param name="isExact">Whether all positions within the bound meet the constraint.</param>
    /// <returns>False if the constraint cannot narrow the ranges.</returns>
    public bool TryBound(Constraint limit, out bool isExact)
    {
        isExact = !(isIndex && limit.Kind is ConstraintKind.StartsWith or ConstraintKind.StartsInAnyCase);
        bool needsOrder = limit.Kind is not (ConstraintKind.StartsWith or ConstraintKind.NotNull);
        if (
            limit.Kind == ConstraintKind.OneOf
            || (needsOrder && !IsSorted(limit.Subject))
            || !limit.Values.All(value => CanEncode(limit.Subject, value))
        )
        {
            return false;
        }

        // Null and NaN sort first, but no comparison holds for them.
        if (isIndex)
        {
            Raise(Behind(Encode(limit.Values is [{ Kind: ScalarKind.Double }] ? Scalar.Of(double.NaN) : Scalar.Null)));
        }

        Bound(limit.Kind, limit.Values.FirstOrDefault());
        return true;
    }

    /// <summary>Returns the range of one prefix within the bounds. It may be empty.</summary>
    public ScanRange RangeOf(byte[][] prefix)
    {
        byte[] start = lower.Length > 0 ? PositionOf([.. prefix, lower]) : PositionOf(prefix);
        byte[] end =
            upper is not null ? PositionOf([.. prefix, upper])
            : prefix.Length > 0 ? Behind(PositionOf(prefix))
            : all.End.ToArray();
        return new(start, end);
    }

    /// <summary>Returns the first position that has these leading parts.</summary>
    public byte[] PositionOf(ReadOnlySpan<byte[]> parts)
    {
        byte[] position = all.Start.ToArray();
        for (int i = 0; i < parts.Length; i++)
        {
            position = i == 0 ? [.. position, .. parts[i]] : [.. position, 0, .. parts[i]];
        }

        return position;
    }

    /// <summary>Returns the first position behind all that start with these whole parts.</summary>
    public static byte[] Behind(byte[] parts) => [.. parts, 1];

    private void Bound(ConstraintKind kind, Scalar value)
    {
        switch (kind)
        {
            case ConstraintKind.Above:
                Raise(Behind(Encode(value)));
                break;
            case ConstraintKind.AtLeast:
                Raise(Encode(value));
                break;
            case ConstraintKind.Below:
                Lower(Encode(value));
                break;
            case ConstraintKind.AtMost:
                Lower(Behind(Encode(value)));
                break;
            case ConstraintKind.StartsWith or ConstraintKind.StartsInAnyCase:
                byte[] text = isIndex ? TextOrder.EncodePrefix(value.Bytes) : Encode(value);
                Raise(text);

                // No text has the byte FF.
                Lower([.. text, 0xFF]);
                break;
        }
    }

    private void Raise(byte[] bound) => lower = bound.AsSpan().SequenceCompareTo(lower) > 0 ? bound : lower;

    private void Lower(byte[] bound) =>
        upper = upper is null || bound.AsSpan().SequenceCompareTo(upper) < 0 ? bound : upper;
}

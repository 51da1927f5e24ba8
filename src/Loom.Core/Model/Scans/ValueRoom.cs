namespace Loom.Core.Model;

/// <summary>Bounds the texts by which one record is sorted and grouped. They are held together, and travel in requests and cursors.</summary>
internal struct ValueRoom
{
    private const int MaxBytes = 128 << 10;

    private int taken;

    /// <summary>Counts a value, and returns it.</summary>
    /// <exception cref="LoomException">RequestTooExpensive: the values so far are too long.</exception>
    public Scalar Take(in Scalar value)
    {
        taken += value.Length;
        return taken <= MaxBytes
            ? value
            : throw new LoomException(
                LoomErrorCode.RequestTooExpensive,
                $"The texts by which this query sorts or groups have more than {MaxBytes >> 10} KiB in one record. Nothing was applied. Use only their starts, as with Substring(0, 100)."
            );
    }
}

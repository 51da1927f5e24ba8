namespace Loom.EntityFrameworkCore.Execution;

/// <summary>A list that only grows, and has no large array.</summary>
/// <remarks>
/// The large arrays of a <c>List</c> cause full collections, and keep the objects of finished queries alive until then.
/// </remarks>
internal sealed class Segments<T>
{
    private const int Bits = 10;
    private const int Length = 1 << Bits;

    private readonly List<T[]> segments =
    [
        [],
    ];

    public int Count { get; private set; }

    public ref T this[int index] => ref segments[index >> Bits][index & (Length - 1)];

    public void Add(in T item)
    {
        if (Count < Length && Count == segments[0].Length)
        {
            // Most operators keep only a few rows.
            T[] first = segments[0];
            Array.Resize(ref first, Math.Max(4, 2 * Count));
            segments[0] = first;
        }
        else if (Count >> Bits == segments.Count)
        {
            segments.Add(new T[Length]);
        }

        this[Count++] = item;
    }
}

namespace Loom.Core.Model;

/// <summary>
/// Enumerates a list of a transaction without allocating an enumerator. That matters because each member walks each
/// list a dozen times.
/// </summary>
internal struct ListWalk<T>(IReadOnlyList<T> list)
{
    private readonly int count = list.Count;
    private int at = -1;

    public readonly T Current => list[at];

    public readonly ListWalk<T> GetEnumerator() => this;

    public bool MoveNext() => ++at < count;
}

internal static class ListWalk
{
    public static ListWalk<T> Each<T>(this IReadOnlyList<T> list) => new(list);
}

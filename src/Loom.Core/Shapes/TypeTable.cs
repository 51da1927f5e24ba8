namespace Loom.Core.Shapes;

/// <summary>Numbers the types that a description meets, and describes each of them once.</summary>
/// <typeparam name="T">What stands for a type in the serializer.</typeparam>
internal abstract class TypeTable<T>
    where T : notnull
{
    private readonly OrderedDictionary<T, int> positions = [];

    /// <summary>Describes a type and all types in it.</summary>
    protected ValueShape DescribeAll(string format, T root)
    {
        List<TypeShape> types = [];
        _ = PositionOf(root);
        while (types.Count < positions.Count)
        {
            types.Add(Describe(positions.GetAt(types.Count).Key));
        }

        return new(format, [.. types]);
    }

    protected int PositionOf(T type)
    {
        positions.TryAdd(type, positions.Count);
        return positions[type];
    }

    protected abstract TypeShape Describe(T type);
}

using Loom.Core.Records;

namespace Loom;

/// <summary>A <see cref="LoomMap{TKey, TValue}"/> of any types. Only that class implements it.</summary>
public interface ILoomMap
{
    /// <summary>The name of the map. All its keys in the store begin with this and a slash.</summary>
    string Name { get; }

    internal MapIndexes Indexes { get; }

    internal ILoomStore Store { get; }
}

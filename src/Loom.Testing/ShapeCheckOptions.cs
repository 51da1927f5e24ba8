namespace Loom.Testing;

/// <summary>Tells <c>LoomTestStore.CheckShapesAsync</c> what neither the classes nor the file of shapes show.</summary>
public sealed class ShapeCheckOptions
{
    /// <summary>
    /// Returns true for a map that the application never writes. Its class may then lack members that the writers need.
    /// By default each map is checked as one that writes.
    /// </summary>
    public Func<ILoomMap, bool>? IsReadOnly { get; set; }

    /// <summary>
    /// The new indexes whose values you know to be stored in all records, each as <c>MAP/INDEX</c>. A shape cannot show
    /// that you have updated the old records, so the check would otherwise go on refusing such an index.
    /// </summary>
    public IReadOnlyList<string> IndexesWithStoredValues { get; set; } = [];

    /// <summary>The keyed store whose maps to take from a host's services. By default it is the store of <c>AddLoom</c>.</summary>
    public string? StoreName { get; set; }
}

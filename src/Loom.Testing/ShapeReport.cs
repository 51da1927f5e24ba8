namespace Loom.Testing;

/// <summary>What the deployment of a release would do, if <c>LoomTestStore.CheckShapesAsync</c> has refused nothing.</summary>
public sealed class ShapeReport
{
    internal ShapeReport() { }

    /// <summary>The indexes that production's maps lack and would build, each as <c>MAP/INDEX</c>.</summary>
    public IReadOnlyList<string> NewIndexes { get; internal init; } = [];

    /// <summary>
    /// The indexes that production has with another definition, each as <c>MAP/INDEX</c>. They would be built again, and
    /// the new servers' queries would run without them until then.
    /// </summary>
    public IReadOnlyList<string> ChangedIndexes { get; internal init; } = [];

    /// <summary>The names of the release's maps that production lacks. They would start empty.</summary>
    public IReadOnlyList<string> NewMaps { get; internal init; } = [];

    /// <summary>
    /// The names of production's maps for which the check has got no class. They belong to other services, or the test has
    /// forgotten them.
    /// </summary>
    public IReadOnlyList<string> UncheckedMaps { get; internal init; } = [];

    /// <summary>
    /// The rules that a model of EF Core adds to stored columns, such as <c>db/Customers: Email is required</c>. The file has
    /// no rows, so only the first server can tell whether those keep them. If not, it does not start.
    /// </summary>
    public IReadOnlyList<string> NewRules { get; internal init; } = [];

    /// <summary>Returns a line for each entry of the lists, for the output of a test.</summary>
    public override string ToString() =>
        string.Join(
            '\n',
            [
                .. NewIndexes.Select(index => $"The index {index} is new, and would be built."),
                .. ChangedIndexes.Select(index => $"The index {index} has changed, and would be built again."),
                .. NewRules.Select(rule => $"The rows would be checked against the new rule {rule}."),
                .. NewMaps.Select(map => $"The map {map} is new, and would start empty."),
                .. UncheckedMaps.Select(map => $"The map {map} was not checked, because the test has no class for it."),
            ]
        );
}

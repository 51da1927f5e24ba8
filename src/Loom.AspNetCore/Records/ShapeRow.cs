using Loom.Core.Shapes;

namespace Loom.AspNetCore.Records;

/// <summary>One line of a map's shape for people. Its texts come from other users, so escape them for a terminal.</summary>
/// <param name="Part">Either <c>key</c>, or a version of the records, such as <c>version 1 (JSON)</c>.</param>
/// <param name="Member">The place in that part, such as <c>Lines[].Price</c>.</param>
/// <param name="Type">What is stored there.</param>
internal sealed record ShapeRow(string Part, string Member, string Type)
{
    public static IEnumerable<ShapeRow> Of(MapShape shape) =>
        Of("key", shape.Key)
            .Concat(shape.Versions.SelectMany(one => Of($"version {one.Key} ({one.Value.Format})", one.Value)));

    private static IEnumerable<ShapeRow> Of(string part, ValueShape shape) =>
        shape
            .Describe()
            .Select(place => new ShapeRow(part, place.Path.Length == 0 ? "(whole)" : place.Path, place.Text));
}

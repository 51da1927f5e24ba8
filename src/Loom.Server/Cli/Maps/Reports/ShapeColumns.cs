using Loom.Core.Shapes;

namespace Loom.Server.Cli.Maps.Reports;

/// <summary>Builds the columns for the records of one version of a map from their shape.</summary>
internal sealed class ShapeColumns(ValueShape shape, SharedScale scale)
{
    // A shape names a type once, but SQL repeats it at each place. So a small shape can stand for a huge type in SQL.
    // Objects and collections beyond these limits stay JSON text.
    private const int MaxColumns = 10_000;
    private const int MaxDepth = 16;

    private readonly HashSet<int> enclosingTypes = [];
    private int columnCount;

    /// <summary>Returns the column for a whole record.</summary>
    /// <param name="names">The names that the table's columns already have. The record's members are added.</param>
    public Column OfRecord(SqlNames names) => Of(0, "", names);

    /// <summary>
    /// Returns the form that a place has now. A shape appends each new form, and accepts only one that can read the
    /// values of the former ones.
    /// </summary>
    private static string NewestForm(TypeShape type) =>
        type.Forms[^1].TrimEnd('?').Replace(" as text", "", StringComparison.Ordinal);

    private Column Of(int position, string path, SqlNames? names = null)
    {
        columnCount++;
        TypeShape type = shape.Types[position];
        string form = NewestForm(type);
        string shown = ShapePath.Show(path);
        return form switch
        {
            ShapeForms.Any => new JsonColumn(shown, "its type takes any JSON"),
            ShapeForms.EnumByName or ShapeForms.EnumByNumber => ScalarColumns.OfEnum(type, shown),
            ShapeForms.Object or ShapeForms.AbstractObject => OfNested(position, path, names),
            _ when type.Element is not null => OfNested(position, path, names),
            _ => ScalarColumns.Of(form, shown, scale),
        };
    }

    private Column OfNested(int position, string path, SqlNames? names)
    {
        if (WhyUntyped(position) is { } reason)
        {
            return new JsonColumn(ShapePath.Show(path), reason);
        }

        TypeShape type = shape.Types[position];
        enclosingTypes.Add(position);
        Column column = type.Element is null ? OfObject(type, path, names ?? new()) : OfCollection(type, path);
        enclosingTypes.Remove(position);
        return column;
    }

    /// <summary>Returns why SQL has no type for an object or a collection, or null if it has one.</summary>
    private string? WhyUntyped(int position) =>
        shape.Types[position] switch
        {
            { Cases.Length: > 0 } => "it has derived types",
            { Element: null, Members: null or [] } => "the shape knows no members of it",
            _ when enclosingTypes.Contains(position) => "its type contains itself",
            _ when enclosingTypes.Count >= MaxDepth || columnCount >= MaxColumns => "the record's type is too large",
            _ => null,
        };

    private Column OfCollection(TypeShape type, string path)
    {
        Column element = Of(type.Element!.Value, ShapePath.Element(path));
        string shown = ShapePath.Show(path);
        return type.Key is null ? new ListColumn(shown, element) : new DictionaryColumn(shown, element);
    }

    private ObjectColumn OfObject(TypeShape type, string path, SqlNames names)
    {
        List<ObjectMember> members = [];
        foreach (MemberShape member in type.Members!)
        {
            string memberPath = ShapePath.Member(path, member.Name);
            NamedColumn column = new(names.Take(member.Name), Of(member.Type!.Value, memberPath));
            members.Add(new(member, memberPath, column));
        }

        return new(ShapePath.Show(path), [.. members], type.IsOpen);
    }
}

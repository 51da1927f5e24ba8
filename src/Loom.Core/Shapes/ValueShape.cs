namespace Loom.Core.Shapes;

/// <summary>The shape of a map's key, or of its records in one version.</summary>
/// <param name="Format">The serializer, such as <c>JSON</c>.</param>
/// <param name="Types">The types inside. The first is that of the whole value.</param>
internal sealed record ValueShape(string Format, TypeShape[] Types)
{
    public const string Json = "JSON";
    public const string KeyText = "key";

    /// <summary>Returns whether nothing in a parsed shape is missing, and each position names a type.</summary>
    public bool IsWellFormed() => Types.Length > 0 && Array.TrueForAll(Types, IsWellFormed);

    /// <summary>Lists each place for people, as <c>Lines[].Price</c> and <c>Decimal, default 0</c>. The whole value has no path.</summary>
    public IEnumerable<(string Path, string Text)> Describe()
    {
        Dictionary<int, string> shown = [];
        Stack<(string Path, MemberShape Member)> open = new([("", new("") { Type = 0 })]);
        while (open.TryPop(out (string Path, MemberShape Member) next))
        {
            int position = next.Member.Type!.Value;
            TypeShape type = Types[position];
            (string, MemberShape)[] inner = [.. InnerOf(type, next.Path)];
            bool isRepeated = (inner.Length > 0 || type.Cases is not null) && !shown.TryAdd(position, next.Path);
            string text = isRepeated ? $"the same as {ShapePath.Show(shown[position])}" : TextOf(type);
            yield return (
                next.Path,
                next.Member is { MayBeMissing: true, Default: { } value } ? $"{text}, default {value}" : text
            );
            for (int i = inner.Length - 1; i >= 0 && !isRepeated; i--)
            {
                open.Push(inner[i]);
            }
        }
    }

    private static string TextOf(TypeShape type)
    {
        string forms = string.Join(" or ", type.Forms);
        string[] values =
        [
            .. from one in type.Cases ?? []
            where one.Type is null
            select one.Meanings is [.., var meaning] ? $"{meaning} = {one.Name}" : one.Name,
        ];
        return values.Length == 0 ? forms : $"{forms}: {string.Join(", ", values)}";
    }

    private static IEnumerable<(string Path, MemberShape Member)> InnerOf(TypeShape type, string path)
    {
        (string Path, MemberShape Member)[] all =
        [
            (ShapePath.Key(path), new("") { Type = type.Key }),
            (ShapePath.Element(path), new("") { Type = type.Element }),
            .. (type.Members ?? []).Select(one => (ShapePath.Member(path, one.Name), one)),
            .. (type.Cases ?? []).Select(one => (ShapePath.Case(path, one.Name), one)),
        ];
        return all.Where(one => one.Member.Type is not null);
    }

    private bool IsWellFormed(TypeShape? type) =>
        type is { Forms.Length: > 0 }
        && Array.TrueForAll(type.Forms, form => form is not null)
        && IsPosition(type.Key)
        && IsPosition(type.Element)
        && Array.TrueForAll(type.Members ?? [], one => one is { Type: not null } && IsPosition(one.Type))
        && Array.TrueForAll(type.Cases ?? [], one => one is not null && IsPosition(one.Type));

    private bool IsPosition(int? position) => position is null || (uint)position < Types.Length;
}

/// <summary>Writes the path from a whole record to a place in it, such as <c>Lines[].Price</c>.</summary>
internal static class ShapePath
{
    private const int MaxChars = 200;

    public static string Member(string owner, string name) => Cut(owner.Length == 0 ? name : $"{owner}.{name}");

    public static string Element(string owner) => Cut($"{owner}[]");

    public static string Key(string owner) => Cut($"{owner}[key]");

    public static string Case(string owner, string name) => Cut($"{owner}({name})");

    public static string Show(string path) => path.Length == 0 ? "the whole value" : path;

    private static string Cut(string path) => path.Length <= MaxChars ? path : $"...{path[^MaxChars..]}";
}

using Loom.Core.Shapes;
using Loom.Core.Values;

namespace Loom.Core.Records;

/// <summary>Describes the key of a map.</summary>
internal static class KeyShapes
{
    /// <summary>
    /// Returns the forms of a key's parts, with the numbers of its enums. The position of each enum and id in a tuple is kept too,
    /// because <c>(OrderId, CustomerId)</c> has the same forms as its reverse.
    /// </summary>
    public static ValueShape Of(Type key)
    {
        Type[] parts = KeyFormat.IsTuple(key) ? key.GenericTypeArguments : [key];
        List<TypeShape> inner = [];
        List<MemberShape> members = [];
        foreach (
            (int position, Type part) in parts.Index().Where(one => one.Item.IsEnum || !TypeFacts.IsOfRuntime(one.Item))
        )
        {
            inner.Add(part.IsEnum ? EnumShapes.ByNumber(part) : new([ShapeForms.Any]));
            members.Add(new($"{position + 1}") { Type = inner.Count, Meanings = [part.Name] });
        }

        return new(ValueShape.KeyText, [new([new KeyFormat(key).Forms]) { Members = [.. members] }, .. inner]);
    }
}

using System.Diagnostics.CodeAnalysis;
using System.Linq.Expressions;
using System.Reflection;
using System.Runtime.CompilerServices;
using Loom.Core.Values;

namespace Loom.Core.Records;

/// <summary>Refuses a query that follows a navigation property of EF Core, as if Loom had joins.</summary>
/// <remarks>
/// Loom stores <c>post.Comments</c> as it was at the put, which is mostly empty. So <c>!post.Comments.Any()</c> would
/// silently match every post. A property counts as a navigation if it holds the class of a map of this process, and if the
/// two classes are related by EF Core's conventions: by a foreign key, or by a property that leads back.
/// </remarks>
internal static class Navigations
{
    // The name of a map for each class that one has as its value.
    private static readonly ConditionalWeakTable<Type, string> Maps = [];

    public static void NoteMap(Type value, string map)
    {
        if (!TypeFacts.IsOfRuntime(value) && !value.IsValueType)
        {
            Maps.AddOrUpdate(value, map);
        }
    }

    /// <exception cref="NotSupportedException">The expression reads a navigation of a record.</exception>
    public static void Refuse(Expression expression) => Lambdas.Replace(expression, static node =>
        {
            if (
                node is MemberExpression { Expression: { } owner, Type.IsValueType: false } member
                && StartsAtParameter(owner)
            )
            {
                Refuse(owner.Type, member.Member.Name, member.Type);
            }

            return null;
        });

    /// <summary>Returns false for a captured object, whose navigations its caller may have filled.</summary>
    private static bool StartsAtParameter(Expression? path) =>
        path switch
        {
            MemberExpression member => StartsAtParameter(member.Expression),
            UnaryExpression cast => StartsAtParameter(cast.Operand),
            _ => path is ParameterExpression,
        };

    private static void Refuse(Type owner, string name, Type held)
    {
        Type target = TargetOf(held);
        if (Maps.TryGetValue(target, out string? map) && AreRelated(owner, name, target))
        {
            throw new NotSupportedException(
                $"{owner.Name}.{name} looks like a navigation to the map '{map}'. Loom has no joins, and has only what that property held when the {owner.Name} was put. "
                    + $"Nothing was read. Query the map '{map}' first, and filter by its ids with Contains (docs/embed/queries.md). If the property is a copy that you keep up to date, give it a class that no map has."
            );
        }
    }

    private static Type TargetOf(Type held) =>
        held.IsArray ? held.GetElementType()!
        : TypeFacts.IsOfRuntime(held) && held.GenericTypeArguments is [var element] ? element
        : held;

    private static bool AreRelated(Type owner, string name, Type target)
    {
        string owned = owner.Name.EndsWith("Entity", StringComparison.Ordinal)
            ? owner.Name[..^"Entity".Length]
            : owner.Name;
        return PropertiesOf(owner).Any(one => one.Name == name + "Id")
            || (
                target != owner
                && PropertiesOf(target).Any(one => one.Name == owned + "Id" || TargetOf(one.PropertyType) == owner)
            );
    }

    [UnconditionalSuppressMessage("Trimming", "IL2070", Justification = StateField.KeptByProps)]
    private static PropertyInfo[] PropertiesOf(Type type) => type.GetProperties();
}

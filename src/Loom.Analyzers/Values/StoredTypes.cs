using Loom.Analyzers.Code;
using Microsoft.CodeAnalysis;
using static Loom.Analyzers.Code.WorkflowApi;

namespace Loom.Analyzers.Values;

/// <summary>
/// Tells which members Loom stores, and which types it so reaches. It follows <c>StateField</c> and
/// <c>StateContract</c> of Loom.Core.
/// </summary>
internal static class StoredTypes
{
    /// <summary>The search ends at this depth, because a <c>Node&lt;T&gt;</c> may hold a <c>Node&lt;List&lt;T&gt;&gt;</c>.</summary>
    private const int MaxDepth = 16;

    /// <summary>Returns the definitions of the classes and structs whose fields a read of these types sets.</summary>
    public static IEnumerable<INamedTypeSymbol> From(IEnumerable<ITypeSymbol> roots)
    {
        HashSet<ITypeSymbol> seen = new(SymbolEqualityComparer.Default);
        IEnumerable<ITypeSymbol> next = roots;
        for (int depth = 0; depth < MaxDepth; depth++)
        {
            next = next.Where(one => !HasConverter(one) && seen.Add(one)).SelectMany(PartsOf).ToList();
        }

        return seen.OfType<INamedTypeSymbol>()
            .Where(one => IsInSource(one) && !one.IsAbstract && IsStoredByFields(one))
            .Select(one => one.OriginalDefinition)
            .Distinct<INamedTypeSymbol>(SymbolEqualityComparer.Default);
    }

    /// <summary>Returns a type and its base classes.</summary>
    public static IEnumerable<INamedTypeSymbol> Hierarchy(this INamedTypeSymbol type)
    {
        for (INamedTypeSymbol? own = type; own is not null; own = own.BaseType)
        {
            yield return own;
        }
    }

    public static bool HasAttribute(this ISymbol symbol, string name) =>
        symbol.GetAttributes().Any(one => one.AttributeClass?.Name == name);

    public static bool IsInSource(ISymbol symbol) => !symbol.DeclaringSyntaxReferences.IsEmpty;

    /// <summary>Returns whether Loom writes a field, an automatic property or an event into the record.</summary>
    public static bool IsStored(ISymbol member)
    {
        ITypeSymbol type = TypeOf(member);
        List<ISymbol> faces = FacesOf(member);
        bool isShown = faces.Exists(one =>
            one.DeclaredAccessibility == Accessibility.Public || one.HasAttribute("JsonIncludeAttribute")
        );
        bool isNoData =
            type.TypeKind == TypeKind.Delegate
            || type.ContainingNamespace?.ToString() == "System.Threading"
            || NameOf(type) == "System.Lazy"
            || (type.SpecialType == SpecialType.System_Object && !isShown);
        bool isIgnored =
            IsMarkedIgnored(member) || (faces.Exists(IsMarkedIgnored) && !member.HasAttribute("JsonIncludeAttribute"));
        return !isNoData && !isIgnored;
    }

    /// <summary>
    /// Returns a member, and the others whose attributes count for it: the field behind an automatic property, or the
    /// property <c>Items</c> that shows a field <c>_items</c>.
    /// </summary>
    public static List<ISymbol> FacesOf(ISymbol member) =>
        [
            member,
            .. member
                .ContainingType.GetMembers()
                .Where(other =>
                    (other is IFieldSymbol field && Variables.AreSame(field.AssociatedSymbol, member))
                    || (other is IPropertySymbol property && member is IFieldSymbol shown && Shows(property, shown))
                ),
        ];

    public static ITypeSymbol TypeOf(ISymbol member) =>
        (member as IFieldSymbol)?.Type ?? (member as IPropertySymbol)?.Type ?? ((IEventSymbol)member).Type;

    /// <summary>Returns the type inside a nullable value, or else the type itself.</summary>
    public static ITypeSymbol Underlying(ITypeSymbol type) =>
        type is INamedTypeSymbol { OriginalDefinition.SpecialType: SpecialType.System_Nullable_T } nullable
            ? nullable.TypeArguments[0]
            : type;

    private static bool Shows(IPropertySymbol property, IFieldSymbol field)
    {
        string bare = field.Name.StartsWith("m_", StringComparison.Ordinal) ? field.Name.Substring(2) : field.Name;
        return property.Name.Equals(bare.TrimStart('_'), StringComparison.OrdinalIgnoreCase)
            && (
                Variables.AreSame(property.Type, field.Type)
                || (IsCollection(property.Type) && IsCollection(field.Type))
                || Variables.AreSame(property.Type, Underlying(field.Type))
            );
    }

    private static bool IsMarkedIgnored(ISymbol member) =>
        member
            .GetAttributes()
            .Any(one =>
                one.AttributeClass?.Name is "NotMappedAttribute" or "NonSerializedAttribute"
                || (one.AttributeClass?.Name == "JsonIgnoreAttribute" && one.NamedArguments.All(IsAlways))
            );

    /// <summary>Recognizes <c>Condition = JsonIgnoreCondition.Always</c>.</summary>
    private static bool IsAlways(KeyValuePair<string, TypedConstant> argument) => argument.Value.Value is 1;

    private static bool HasConverter(ISymbol symbol) =>
        symbol
            .GetAttributes()
            .Any(one => one.AttributeClass?.Hierarchy().Any(kind => kind.Name == "JsonConverterAttribute") == true);

    private static bool IsStoredByFields(INamedTypeSymbol type) =>
        type.TypeKind is TypeKind.Class or TypeKind.Struct && !IsCollection(type);

    /// <summary>Returns the types of the values that a stored value may hold, or may be.</summary>
    private static IEnumerable<ITypeSymbol> PartsOf(ITypeSymbol type)
    {
        if (type is not INamedTypeSymbol named)
        {
            return type is IArrayTypeSymbol array ? [array.ElementType] : [];
        }

        IEnumerable<ITypeSymbol> derived = named
            .GetAttributes()
            .Where(one => one.AttributeClass?.Name == "JsonDerivedTypeAttribute")
            .Select(one => one.ConstructorArguments.FirstOrDefault().Value)
            .OfType<ITypeSymbol>();

        return HeldBy(named).Concat(derived);
    }

    private static IEnumerable<ITypeSymbol> HeldBy(INamedTypeSymbol type)
    {
        if (IsCollection(type))
        {
            return type
                .AllInterfaces.Append(type)
                .Where(one => one.Name == "IEnumerable")
                .SelectMany(one => one.TypeArguments);
        }

        if (IsInSource(type) && !type.IsTupleType)
        {
            return MembersOf(type);
        }

        // A type of another assembly can hold the project's types only as its type arguments.
        return IsOfDotNet(type) || HoldsArguments(type) ? type.TypeArguments : [];
    }

    /// <summary>Returns false for a type such as <c>Id&lt;Order&gt;</c>, whose argument is only a label.</summary>
    private static bool HoldsArguments(INamedTypeSymbol type) =>
        type
            .OriginalDefinition.GetMembers()
            .OfType<IPropertySymbol>()
            .Any(one => one.Type is ITypeParameterSymbol || IsCollection(one.Type));

    private static IEnumerable<ITypeSymbol> MembersOf(INamedTypeSymbol type) =>
        type.Hierarchy()
            .Where(IsInSource)
            .SelectMany(one => one.GetMembers().OfType<IFieldSymbol>())
            .Where(field => !field.IsStatic)
            .Select(field => field.AssociatedSymbol ?? field)
            .Where(member => IsStored(member) && !FacesOf(member).Exists(HasConverter))
            .Select(TypeOf);
}

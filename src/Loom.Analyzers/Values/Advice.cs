using System.Globalization;
using Loom.Analyzers.Code;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;
using Microsoft.CodeAnalysis.CSharp.Syntax;

namespace Loom.Analyzers.Values;

/// <summary>Writes the line of C# that makes Loom see an initializer. It stands between backticks in the message.</summary>
internal static class Advice
{
    public static string For(INamedTypeSymbol type, Initializer unseen, Initializers source)
    {
        if (unseen is { IsStored: true, Constant: { } constant })
        {
            // For a member of the type object, the constant's own type counts.
            ITypeSymbol held = StoredTypes.Underlying(unseen.Type);
            string value = ArgumentsOf(constant, held.IsValueType ? held : unseen.TypeOfValue!);
            return $"Add `[DefaultValue({value})]` to {unseen.Member.Name}. The attribute is in System.ComponentModel";
        }

        return string.Join(". ", Constructors(type, source));
    }

    /// <summary>Returns a sentence for each constructor that is missing: that of the type, and those that it must call.</summary>
    private static IEnumerable<string> Constructors(INamedTypeSymbol type, Initializers source)
    {
        if (PrimaryOf(type, source) is not null && MayRefuseDefaults(type, source))
        {
            yield return $"Add `[method: JsonConstructor]` to {type.Name}. Each parameter needs a property with its name";
            yield break;
        }

        string access = type.IsValueType ? "public" : "private";
        foreach (INamedTypeSymbol owner in type.Hierarchy().Select(one => one.OriginalDefinition))
        {
            IMethodSymbol? primary = PrimaryOf(owner, source);
            bool needsBase = primary is null && !owner.IsValueType && !CanCallWithoutArguments(owner.BaseType!);
            bool canChangeBase = needsBase && source.DeclarationsOf(owner.BaseType!).Any();
            string call =
                primary is not null ? $" : this({DefaultsFor(primary)})"
                : needsBase && !canChangeBase ? $" : base({DefaultsFor(ShortestOf(owner.BaseType!))})"
                : "";
            yield return $"Add `{access} {owner.Name}(){call} {{ }}` to {owner.Name}";
            if (!canChangeBase)
            {
                yield break;
            }

            access = "protected";
        }
    }

    /// <summary>Returns whether a primary constructor runs code on its arguments, which could throw if they are null.</summary>
    private static bool MayRefuseDefaults(INamedTypeSymbol type, Initializers source)
    {
        bool HasBody(INamedTypeSymbol owner) =>
            owner.InstanceConstructors.Any(one =>
                !one.Parameters.IsEmpty && source.DeclarationsOf(one).Any(code => code is ConstructorDeclarationSyntax)
            );

        List<ArgumentSyntax> passedToBase =
        [
            .. type.Hierarchy()
                .SelectMany(source.DeclarationsOf)
                .OfType<TypeDeclarationSyntax>()
                .Select(one => one.BaseList?.Types.FirstOrDefault())
                .OfType<PrimaryConstructorBaseTypeSyntax>()
                .SelectMany(one => one.ArgumentList.Arguments),
        ];
        return source.Of(type).Any(one => one.ComputesFromParameter)
            || passedToBase.Exists(one => one.Expression is not (IdentifierNameSyntax or LiteralExpressionSyntax))
            || (passedToBase.Count > 0 && type.Hierarchy().Skip(1).Any(HasBody));
    }

    private static IMethodSymbol? PrimaryOf(INamedTypeSymbol type, Initializers source) =>
        type.InstanceConstructors.FirstOrDefault(one =>
            !one.IsImplicitlyDeclared && source.DeclarationsOf(one).Any(code => code is TypeDeclarationSyntax)
        );

    private static bool CanCallWithoutArguments(INamedTypeSymbol baseType) =>
        baseType.InstanceConstructors.Any(one =>
            one.DeclaredAccessibility != Accessibility.Private && one.Parameters.All(parameter => parameter.IsOptional)
        );

    private static IMethodSymbol ShortestOf(INamedTypeSymbol type) =>
        type
            .InstanceConstructors.OrderBy(one =>
                one.Parameters.Any(parameter => Variables.AreSame(parameter.Type, type))
            )
            .ThenBy(one => one.Parameters.Length)
            .First();

    /// <summary>
    /// Returns the arguments for a constructor. They name their types, because a bare <c>default</c> also fits the copy
    /// constructor of a record. There is at least one, or the new constructor would call itself.
    /// </summary>
    private static string DefaultsFor(IMethodSymbol constructor) =>
        string.Join(
            ", ",
            constructor
                .Parameters.Where(one => !one.IsOptional || one.Ordinal == 0)
                .Select(one =>
                    one is { HasExplicitDefaultValue: true, ExplicitDefaultValue: { } value }
                        ? Literal(value, StoredTypes.Underlying(one.Type))
                        : $"default({NameOf(one.Type)}){(one.Type.IsValueType ? "" : "!")}"
                )
        );

    private static string ArgumentsOf(object constant, ITypeSymbol type) =>
        type.SpecialType == SpecialType.System_Decimal
            ? $"typeof(decimal), \"{Convert.ToString(constant, CultureInfo.InvariantCulture)}\""
            : Literal(constant, type);

    /// <summary>Writes a constant so that it has exactly this type.</summary>
    private static string Literal(object constant, ITypeSymbol type)
    {
        string text = SymbolDisplay.FormatPrimitive(constant, quoteStrings: true, useHexadecimalNumbers: false)!;
        if (type.TypeKind == TypeKind.Enum)
        {
            ISymbol? named = type.GetMembers()
                .OfType<IFieldSymbol>()
                .FirstOrDefault(one => constant.Equals(one.ConstantValue));
            return named is null ? $"({NameOf(type)})({text})" : $"{NameOf(type)}.{named.Name}";
        }

        return type.SpecialType switch
        {
            _ when constant is double.NaN or float.NaN => $"{NameOf(type)}.NaN",
            _ when constant is double.PositiveInfinity or float.PositiveInfinity => $"{NameOf(type)}.PositiveInfinity",
            _ when constant is double.NegativeInfinity or float.NegativeInfinity => $"{NameOf(type)}.NegativeInfinity",
            SpecialType.System_Int64 => text + "L",
            SpecialType.System_UInt32 => text + "U",
            SpecialType.System_UInt64 => text + "UL",
            SpecialType.System_Single => text + "f",
            SpecialType.System_Double => text + "d",
            SpecialType.System_Decimal => text + "m",
            SpecialType.System_Byte
            or SpecialType.System_SByte
            or SpecialType.System_Int16
            or SpecialType.System_UInt16 => $"({NameOf(type)}){text}",
            _ => text,
        };
    }

    private static string NameOf(ITypeSymbol type) =>
        type.WithNullableAnnotation(NullableAnnotation.None)
            .ToDisplayString(
                new SymbolDisplayFormat(
                    typeQualificationStyle: SymbolDisplayTypeQualificationStyle.NameAndContainingTypes,
                    genericsOptions: SymbolDisplayGenericsOptions.IncludeTypeParameters,
                    miscellaneousOptions: SymbolDisplayMiscellaneousOptions.UseSpecialTypes
                        | SymbolDisplayMiscellaneousOptions.IncludeNullableReferenceTypeModifier
                )
            );
}

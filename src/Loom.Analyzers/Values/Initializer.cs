using System.Globalization;
using Loom.Analyzers.Code;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.Operations;
using static Loom.Analyzers.Code.WorkflowApi;

namespace Loom.Analyzers.Values;

/// <summary>The initializer of an instance field or property. It knows whether a read may skip it without harm.</summary>
internal sealed class Initializer(ISymbol member, IOperation code)
{
    private static readonly HashSet<string> NamedDefaults =
    [
        "Guid.Empty",
        "TimeSpan.Zero",
        "DateTime.MinValue",
        "DateTimeOffset.MinValue",
        "DateOnly.MinValue",
        "TimeOnly.MinValue",
    ];

    private static readonly HashSet<string> IdsAndClocks =
    [
        "Guid.NewGuid",
        "Guid.CreateVersion7",
        "Ulid.NewUlid",
        "DateTime.Now",
        "DateTime.UtcNow",
        "DateTime.Today",
        "DateTimeOffset.Now",
        "DateTimeOffset.UtcNow",
    ];

    private readonly IOperation value = WithoutConversions(code);

    public ISymbol Member => member;

    public ITypeSymbol Type { get; } = StoredTypes.TypeOf(member);

    public Location Location => code.Syntax.GetLocation();

    public bool IsStored { get; } = StoredTypes.IsStored(member);

    /// <summary>The constant that the initializer gives, or null if it gives none, or null itself.</summary>
    public object? Constant => NameOfMember(value) == "String.Empty" ? "" : value.ConstantValue.Value;

    /// <summary>The type of the initializer's expression.</summary>
    public ITypeSymbol? TypeOfValue => value.Type;

    /// <summary>Whether it does more with a parameter of the primary constructor than to copy it.</summary>
    public bool ComputesFromParameter => UsesParameter && value is not IParameterReferenceOperation;

    public bool IsHarmless =>
        IsOwnDefault
        || (IsEmptyCollection && !IsNullable)
        || UsesParameter
        || StoredTypes.FacesOf(member).Exists(one => one.HasAttribute("DefaultValueAttribute"))
        || (IsStored && code.PartsInFunction().Any(one => IdsAndClocks.Contains(NameOfMember(one))))
        || (IsStored && Constant is "" && Type.SpecialType == SpecialType.System_String && !IsNullable);

    private bool IsNullable => Type.NullableAnnotation == NullableAnnotation.Annotated;

    private bool UsesParameter =>
        code.DescendantsAndSelf()
            .OfType<IParameterReferenceOperation>()
            .Any(one => one.Parameter.ContainingSymbol is IMethodSymbol { MethodKind: MethodKind.Constructor });

    private bool IsOwnDefault
    {
        get
        {
            if (value.ConstantValue is { HasValue: true, Value: null })
            {
                return true;
            }

            // The default of an int? or an object is null, and not 0.
            bool isPlainValue = Type.IsValueType && !IsNullable;
            return value switch
            {
                IDefaultValueOperation => SymbolEqualityComparer.Default.Equals(value.Type, Type),
                { ConstantValue.HasValue: true } => isPlainValue && IsZero(value.ConstantValue.Value!),
                IObjectCreationOperation { Initializer: null, Constructor.IsImplicitlyDeclared: true } => isPlainValue,
                _ => isPlainValue && NamedDefaults.Contains(NameOfMember(value)),
            };
        }
    }

    private bool IsEmptyCollection =>
        IsCollection(Type)
        && value switch
        {
            ICollectionExpressionOperation list => list.Elements.IsEmpty,
            IArrayCreationOperation array => array.DimensionSizes.All(one => one.ConstantValue.Value is 0),
            IObjectCreationOperation creation => creation.Arguments.IsEmpty
                && creation.Initializer?.Initializers.IsEmpty != false,
            IInvocationOperation { Arguments.IsEmpty: true, TargetMethod: var method } => method.Name
                is "Empty"
                    or "Create"
                && IsOfDotNet(method.ContainingType),
            IMemberReferenceOperation { Member: var shared } => shared.Name == "Empty"
                && IsOfDotNet(shared.ContainingType),
            _ => false,
        };

    private static bool IsZero(object constant) =>
        constant is char letter ? letter == 0 : Convert.ToDouble(constant, CultureInfo.InvariantCulture) == 0;

    /// <summary>Removes the conversions of the language. An operator of the application may make anything of a value.</summary>
    private static IOperation WithoutConversions(IOperation value) =>
        value is IConversionOperation { ConstantValue.HasValue: false, OperatorMethod: null } conversion
            ? WithoutConversions(conversion.Operand)
            : value;

    /// <summary>Returns a name such as <c>Guid.NewGuid</c> for a call or a member, and "" for other code.</summary>
    private static string NameOfMember(IOperation use) =>
        ((use as IInvocationOperation)?.TargetMethod ?? (use as IMemberReferenceOperation)?.Member) is { } named
            ? $"{named.ContainingType?.Name}.{named.Name}"
            : "";
}

using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.Operations;

namespace Loom.Analyzers.Code;

/// <summary>Tells which variable an expression reads or changes. Fields and properties count as variables.</summary>
internal static class Variables
{
    private static readonly HashSet<string> ChangingMethods =
    [
        "Add",
        "AddRange",
        "AddFirst",
        "AddLast",
        "TryAdd",
        "Insert",
        "Enqueue",
        "Dequeue",
        "TryDequeue",
        "Push",
        "Pop",
        "TryPop",
        "Append",
        "AppendLine",
        "Remove",
        "RemoveAt",
        "RemoveAll",
        "RemoveRange",
        "TryRemove",
        "Clear",
        "Sort",
        "Reverse",
        "UnionWith",
        "ExceptWith",
        "IntersectWith",
    ];

    public static bool AreSame(ISymbol? one, ISymbol? other) =>
        one is not null && SymbolEqualityComparer.Default.Equals(one.OriginalDefinition, other?.OriginalDefinition);

    /// <summary>Returns whether an expression is <c>this</c>, and not the new object of an initializer.</summary>
    public static bool IsThis(IOperation? value) =>
        value is IInstanceReferenceOperation { ReferenceKind: InstanceReferenceKind.ContainingTypeInstance };

    /// <summary>Returns the variable that an expression names, or null for any other expression.</summary>
    public static ISymbol? SymbolOf(IOperation? operation) =>
        operation switch
        {
            ILocalReferenceOperation local => local.Local,
            IParameterReferenceOperation parameter => parameter.Parameter,
            IMemberReferenceOperation member when member.Instance is null || IsThis(member.Instance) => member.Member,
            _ => null,
        };

    /// <summary>
    /// Returns the variable and the members that lead to a value: <c>order</c> and <c>Lines</c> for
    /// <c>order.Lines[0]</c>. The list is empty if the expression does not start at a variable.
    /// </summary>
    public static List<ISymbol> PathOf(IOperation? value) =>
        value switch
        {
            _ when SymbolOf(value) is { } variable => [variable],
            IConversionOperation conversion => PathOf(conversion.Operand),
            IArrayElementReferenceOperation element => PathOf(element.ArrayReference),
            IPropertyReferenceOperation { Property.IsIndexer: true } element => PathOf(element.Instance),
            IMemberReferenceOperation member when PathOf(member.Instance) is { Count: > 0 } owner =>
            [
                .. owner,
                member.Member,
            ],
            _ => [],
        };

    /// <summary>Returns the expression at the start of a path: <c>order</c> for <c>order.Lines[0]</c>.</summary>
    public static IOperation StartOf(IOperation value) =>
        value switch
        {
            IConversionOperation conversion => StartOf(conversion.Operand),
            IArrayElementReferenceOperation element => StartOf(element.ArrayReference),
            IMemberReferenceOperation { Instance: { } owner } => StartOf(owner),
            _ => value,
        };

    /// <summary>Returns the expression whose value an operation changes, or null if it changes none.</summary>
    public static IOperation? TargetOf(IOperation write) =>
        write switch
        {
            IAssignmentOperation assignment => assignment.Target,
            IIncrementOrDecrementOperation increment => increment.Target,
            IArgumentOperation { Parameter.RefKind: RefKind.Ref or RefKind.Out } argument => argument.Value,
            IInvocationOperation call when ChangesCollection(call.TargetMethod) => call.Instance,
            IMethodReferenceOperation group when ChangesCollection(group.Method) => group.Instance,
            { Parent: ITupleOperation { Parent: IDeconstructionAssignmentOperation all } tuple }
                when all.Target == tuple => write,
            _ => null,
        };

    /// <summary>Returns the object that an operation changes itself, or null if it changes only a variable or nothing.</summary>
    public static IOperation? OwnerOfTarget(IOperation write) =>
        TargetOf(write) switch
        {
            var collection when write is IInvocationOperation or IMethodReferenceOperation => collection,
            IMemberReferenceOperation member => member.Instance,
            IArrayElementReferenceOperation element => element.ArrayReference,
            _ => null,
        };

    /// <summary>
    /// Returns the initializer of a local variable, or the expression itself if it is no local variable.
    /// </summary>
    public static IOperation? OriginOf(IOperation? value) =>
        value is ILocalReferenceOperation { Local: var local }
            ? value
                .Root()
                .Descendants()
                .OfType<IVariableDeclaratorOperation>()
                .FirstOrDefault(one => AreSame(one.Symbol, local))
                ?.Initializer?.Value.Unwrapped()
            : value;

    /// <summary>Widens <c>state</c> to <c>state.Id</c>, because a change of another member does not matter.</summary>
    public static IOperation WithMembers(IOperation value) =>
        value.Parent is IFieldReferenceOperation or IPropertyReferenceOperation { Property.IsIndexer: false }
        && !WorkflowApi.IsOfDotNet(value.Type)
        && value.Type is not IArrayTypeSymbol
            ? WithMembers(value.Parent)
            : value;

    /// <summary>Returns whether two paths lead to the same value, or one to a part of the other.</summary>
    public static bool Overlap(List<ISymbol> one, List<ISymbol> other) =>
        one.Count > 0 && one.Zip(other, AreSame).All(isSame => isSame);

    /// <summary>Returns whether an expression looks at the value at a path, and does not only change it.</summary>
    public static bool Reads(IOperation use, List<ISymbol> path)
    {
        IOperation value = WithMembers(use);
        bool isOnlyChanged =
            value.Parent is { Parent: IExpressionStatementOperation or IDelegateCreationOperation } write
            && TargetOf(write) == value;
        return SymbolOf(use) is not null && Overlap(PathOf(value), path) && !isOnlyChanged;
    }

    public static bool Mentions(IOperation code, ISymbol? variable) =>
        code.DescendantsAndSelf().Any(one => AreSame(SymbolOf(one), variable));

    public static bool IsDeclaredIn(ISymbol variable, IOperation code) =>
        variable.Locations.Any(place =>
            place.SourceTree == code.Syntax.SyntaxTree && code.Syntax.Span.Contains(place.SourceSpan)
        );

    private static bool ChangesCollection(IMethodSymbol method) =>
        ChangingMethods.Contains(method.Name)
        && method.ContainingNamespace.ToString()
            is "System.Collections.Generic"
                or "System.Collections.Concurrent"
                or "System.Collections.ObjectModel"
                or "System.Text";
}

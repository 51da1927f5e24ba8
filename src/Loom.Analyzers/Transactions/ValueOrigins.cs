using Loom.Analyzers.Code;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.Operations;
using static Loom.Analyzers.Code.Variables;
using static Loom.Analyzers.Code.WorkflowApi;
using static Loom.Analyzers.Transactions.StoreApi;

namespace Loom.Analyzers.Transactions;

/// <summary>
/// Follows a record backwards to the read that has returned it: through variables, <c>with</c>, collections, lambdas,
/// the steps of a workflow, and the helpers and repositories of the project.
/// </summary>
internal sealed class ValueOrigins(ProjectSource source)
{
    /// <summary>Returns each way from a value back to a read of the store. A way starts at the value, and ends at the read.</summary>
    public IEnumerable<List<Expression>> WaysToReads(Expression value) => Follow([value], []);

    /// <summary>Returns a value, and each expression that it may come from.</summary>
    public List<Expression> Trail(Expression value)
    {
        List<Expression> trail = [value];
        HashSet<IOperation> seen = [value.Operation];
        for (int next = 0; next < trail.Count; next++)
        {
            trail.AddRange(SourcesOf(trail[next]).Where(one => seen.Add(one.Operation)).ToList());
        }

        return trail;
    }

    /// <summary>Returns the map that a read or a query names, or null for a plain key.</summary>
    public static Expression? MapOfRead(Expression read) =>
        read.Operation is IInvocationOperation call && IsReadOfKey(call) ? read.Beside(MapOf(call)) : read;

    // A map that a record comes from stands for a query of that map.
    private static bool IsRead(IOperation value) =>
        IsMap(value.Type) || (value is IInvocationOperation call && IsReadOfKey(call));

    private IEnumerable<List<Expression>> Follow(List<Expression> way, HashSet<(IOperation, IOperation)> seen)
    {
        Expression last = way[way.Count - 1];
        return IsRead(last.Operation)
            ? [way]
            : SourcesOf(last)
                .Where(one => seen.Add((one.Operation, one.Site)))
                .SelectMany(one => Follow([.. way, one], seen));
    }

    /// <summary>Returns the expressions that a value comes from directly.</summary>
    public IEnumerable<Expression> SourcesOf(Expression value)
    {
        if (IsRead(value.Operation))
        {
            return [];
        }

        if (value.InCaller() is { } argument)
        {
            return [argument];
        }

        if (value.Operation is IInvocationOperation call && !IsOfLibrary(call.TargetMethod))
        {
            return value.Depth == Expression.MaxDepth
                ? []
                : source
                    .CalleesOf(call)
                    .SelectMany(callee => callee.Results())
                    .Select(result => new Expression(result, value));
        }

        return PartsOf(value.Operation).Select(value.Beside).OfType<Expression>();
    }

    private IEnumerable<IOperation?> PartsOf(IOperation value) =>
        value switch
        {
            IAwaitOperation wait => [wait.Operation],
            IWithOperation copy => [copy.Operand],
            ICoalesceOperation either => [either.Value, either.WhenNull],
            IConditionalOperation choice => [choice.WhenTrue, choice.WhenFalse],
            ISwitchExpressionOperation choice => [.. choice.Arms.Select(arm => arm.Value)],
            IConditionalAccessOperation access => [access.WhenNotNull],
            IConditionalAccessInstanceOperation =>
            [
                value
                    .Ancestors()
                    .OfType<IConditionalAccessOperation>()
                    .First(one => one.WhenNotNull.Contains(value))
                    .Operation,
            ],
            IArrayElementReferenceOperation element => [element.ArrayReference],
            IImplicitIndexerReferenceOperation fromEnd => [fromEnd.Instance],
            IMemberReferenceOperation member when IsOfLibrary(member.Member) => [member.Instance],
            IParameterReferenceOperation item => [SourceOfItem(item)],
            ICollectionExpressionOperation or ISpreadOperation or ITranslatedQueryOperation or ITupleOperation =>
            [
                .. value.ChildOperations,
            ],
            IInvocationOperation step when IsJobCall(step, "StepAsync") => ResultsOf(step.Argument("run")),
            IInvocationOperation { TargetMethod.Name: "Select" or "ConvertAll" } call
                when IsOfDotNet(call.TargetMethod.ContainingType) => ResultsOf(call.Arguments.Last().Value.Unwrapped()),

            // An old version is put on purpose, to restore it. A projection is no record.
            IInvocationOperation { TargetMethod.Name: "AtRevision" or "Select" or "SelectMany" } => [],
            IInvocationOperation call when IsTransactionCall(call, "Query") => [],

            // Only a generic method, such as First or ToListAsync, passes on the objects of its receiver.
            IInvocationOperation call when IsGeneric(call.TargetMethod.OriginalDefinition.ReturnType) =>
            [
                SubjectOf(call),
            ],
            ILocalReferenceOperation local => [.. ValuesBefore(local)],
            _ => [],
        };

    private IEnumerable<IOperation?> ResultsOf(IOperation? function) => source.BodyOf(function)?.Results() ?? [];

    /// <summary>Returns the collection whose items a lambda gets, as in <c>ForEach</c>, or the input of a step.</summary>
    private static IOperation? SourceOfItem(IParameterReferenceOperation item) =>
        Expression.CallOfLambda(item) switch
        {
            { } step when IsJobCall(step, "StepAsync") => step.Argument("input"),
            { } fan when IsJobCall(fan, "FanOutAsync") => fan.Argument("items"),
            { } call when IsOfDotNet(call.TargetMethod.ContainingType) => SubjectOf(call),
            _ => null,
        };

    /// <summary>Returns the receiver of a call, or the collection of one such as <c>Task.WhenAll</c>.</summary>
    private static IOperation? SubjectOf(IInvocationOperation call) =>
        call.Receiver() ?? call.Arguments.Select(one => one.Value).FirstOrDefault(one => IsCollection(one.Type));

    private static bool IsGeneric(ITypeSymbol type) =>
        type is ITypeParameterSymbol
        || (type is IArrayTypeSymbol array && IsGeneric(array.ElementType))
        || (type is INamedTypeSymbol named && named.TypeArguments.Any(IsGeneric));

    private static bool IsOfLibrary(ISymbol member) => IsOfLoom(member) || IsOfDotNet(member.ContainingType);

    /// <summary>Returns the values that a local variable may have got before one of its uses.</summary>
    private static List<IOperation?> ValuesBefore(ILocalReferenceOperation use)
    {
        List<IOperation?> values = [];
        foreach (IOperation part in use.Root().Descendants())
        {
            IOperation? value = ValueGivenBy(part, use.Local);
            if (value is null || !use.EndsAfter(value))
            {
                continue;
            }

            // An assignment that each path to the use passes hides the earlier values.
            if (part is ISimpleAssignmentOperation { Parent.Parent: IBlockOperation block } && block.Contains(use))
            {
                values.Clear();
            }

            values.Add(value);
        }

        return values;
    }

    private static IOperation? ValueGivenBy(IOperation part, ILocalSymbol local) =>
        part switch
        {
            IForEachLoopOperation loop when loop.Locals.Any(one => AreSame(one, local)) && DeclaresItem(loop, local) =>
                loop.Collection,
            IVariableDeclaratorOperation declared when AreSame(declared.Symbol, local) => declared.Initializer?.Value,
            ISimpleAssignmentOperation
            or ICoalesceAssignmentOperation
                when part is IAssignmentOperation write && AreSame(SymbolOf(write.Target), local) => write.Value,
            IPatternOperation { Parent: IIsPatternOperation or INegatedPatternOperation } pattern
                when AreSame(DeclaredBy(pattern), local) => pattern
                .Ancestors()
                .OfType<IIsPatternOperation>()
                .FirstOrDefault()
                ?.Value,
            IDeclarationExpressionOperation
            {
                Parent.Parent: IInvocationOperation { TargetMethod.Name: "TryGetValue" } call
            } declared when AreSame(SymbolOf(declared.Expression), local) => call.Instance,
            _ => null,
        };

    private static bool DeclaresItem(IForEachLoopOperation loop, ILocalSymbol local) =>
        local.Locations.Any(place => place.SourceSpan.End < loop.Collection.Syntax.SpanStart);

    private static ISymbol? DeclaredBy(IPatternOperation pattern) =>
        (pattern as IDeclarationPatternOperation)?.DeclaredSymbol
        ?? (pattern as IRecursivePatternOperation)?.DeclaredSymbol;
}

using Loom.Analyzers.Checks;
using Loom.Analyzers.Code;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.Operations;
using static Loom.Analyzers.Code.Variables;
using static Loom.Analyzers.Code.WorkflowApi;
using static Loom.Analyzers.Transactions.StoreApi;

namespace Loom.Analyzers.Transactions;

/// <summary>
/// Finds a function that changes a record and has no write at all, as one would with EF Core's change tracking. The commit cannot
/// refuse that, because a function may rightly change an object and then decide to store nothing.
/// </summary>
/// <param name="source">The project, with the helpers that the function calls.</param>
/// <param name="function">The lambda of a transaction.</param>
internal sealed class ForgottenPuts(ProjectSource source, IOperation function)
{
    private readonly ValueOrigins origins = new(source);

    /// <summary>Reports the first change of an object that the function has read, if none of its paths writes.</summary>
    public Diagnostic? Check(TransactionCode code)
    {
        if (function.Descendants().OfType<IInvocationOperation>().Any(call => code.Writes(call) || code.Decides(call)))
        {
            return null;
        }

        Expression[] parts = [.. PartsOf(function, call: null, [])];
        if (parts.Any(MayWriteElsewhere))
        {
            return null;
        }

        // A method whose code is unknown may only check the object.
        return FindChange(parts, ChangedBy, isCertain: true) ?? FindChange(parts, GivenToUnknown, isCertain: false);
    }

    private static IOperation? ChangedBy(IOperation write) => IsUnstored(TargetOf(write)) ? null : OwnerOfTarget(write);

    private static bool IsUnstored(IOperation? value) =>
        (value as IMemberReferenceOperation)
            ?.Member.GetAttributes()
            .Any(one => one.AttributeClass?.Name == "JsonIgnoreAttribute" && one.NamedArguments.IsEmpty) == true;

    /// <summary>Returns the type of the records that a read, a query or a map gives, or null for any other expression.</summary>
    private static ITypeSymbol? RecordTypeOf(IOperation value) =>
        value is IInvocationOperation call && (IsReadOfKey(call) || IsTransactionCall(call, "Query"))
            ? call.TargetMethod.TypeArguments.LastOrDefault()
                ?? call.TargetMethod.ContainingType.TypeArguments.LastOrDefault()
        : IsMap(value.Type) ? ((INamedTypeSymbol)value.Type!).TypeArguments.LastOrDefault()
        : null;

    /// <summary>Returns all operations of a function, and of the helpers that it calls.</summary>
    private IEnumerable<Expression> PartsOf(IOperation body, Expression? call, HashSet<IOperation> followed)
    {
        foreach (Expression part in body.Descendants().Select(one => new Expression(one, call)))
        {
            yield return part;
            if (part is { Operation: IInvocationOperation inner, Depth: < Expression.MaxDepth } && followed.Add(inner))
            {
                foreach (Expression deeper in source.CalleesOf(inner).SelectMany(one => PartsOf(one, part, followed)))
                {
                    yield return deeper;
                }
            }
        }
    }

    private Diagnostic? FindChange(Expression[] parts, Func<IOperation, IOperation?> changedBy, bool isCertain) =>
        parts
            .Select(part => (part.Site, Record: RecordAround(part.Beside(changedBy(part.Operation)))))
            .Where(one => one.Record is not null)
            .Select(one =>
                TransactionRules.NotPut.At(one.Site, isCertain, one.Record!.Resolved().Operation.Syntax.ToString())
            )
            .FirstOrDefault();

    private IOperation? GivenToUnknown(IOperation part) =>
        part is IInvocationOperation { TargetMethod.ReturnsVoid: true } call && IsUnknown(call) ? call.Instance : null;

    private bool IsUnknown(IInvocationOperation call) =>
        !source.CalleesOf(call).Any()
        && (
            call.TargetMethod.MethodKind == MethodKind.DelegateInvoke
            || !(IsOfLoom(call.TargetMethod) || IsOfDotNet(call.TargetMethod.ContainingType))
        );

    /// <summary>Returns whether unknown code gets the transaction, or a record that it may put through <c>LoomTransaction.Current</c>.</summary>
    private bool MayWriteElsewhere(Expression part) =>
        part.Operation is IArgumentOperation { Value: var value, Parent: var target }
        && (
            IsTransaction(value.Unwrapped().Type)
                ? target is not IInvocationOperation known || !source.CalleesOf(known).Any()
                : target is IInvocationOperation call
                    && IsUnknown(call)
                    && value.Unwrapped().Type is { IsReferenceType: true, SpecialType: not SpecialType.System_String }
                    && WaysToReads([part.Beside(value)!], []).Any()
        );

    /// <summary>Returns the record that an object is, or is a part of, if the function has read that. Otherwise it returns null.</summary>
    private Expression? RecordAround(Expression? changed) =>
        changed?.Operation.Type?.IsReferenceType != true
            ? null
            : WaysToReads([changed], [])
                .Where(way => !IsNewCollection(way))
                .Select(way =>
                    way.Find(one =>
                        SymbolEqualityComparer.Default.Equals(
                            one.Operation.Type,
                            RecordTypeOf(way[way.Count - 1].Operation)
                        )
                    )
                )
                .FirstOrDefault(one => one is not null);

    /// <summary>Recognizes <c>record.Tags.ToList()</c>, whose items belong to the record although the list doesn't.</summary>
    private static bool IsNewCollection(List<Expression> way) =>
        way.TakeWhile(one => IsCollection(one.Operation.Type))
            .Any(one => one.Operation is IInvocationOperation call && IsOfDotNet(call.TargetMethod.ContainingType));

    /// <summary>Follows an object back to the reads of this function, also through the objects that hold it.</summary>
    private IEnumerable<List<Expression>> WaysToReads(List<Expression> way, HashSet<(IOperation, IOperation)> seen)
    {
        Expression last = way[way.Count - 1];
        if (RecordTypeOf(last.Operation) is not null)
        {
            return function.Contains(last.Site) ? [way] : [];
        }

        // A getter with code may return a copy.
        IEnumerable<Expression> sources = last.Operation switch
        {
            IWithOperation => [],
            _ when IsUnstored(last.Operation) => [],
            IPropertyReferenceOperation computed when source.BodyOf(computed.Property.GetMethod) is not null => [],
            IMemberReferenceOperation { Instance: { } owner } => [last.Beside(owner)!],
            _ => origins.SourcesOf(last),
        };
        return sources
            .Where(one => seen.Add((one.Operation, one.Site)))
            .SelectMany(one => WaysToReads([.. way, one], seen));
    }
}

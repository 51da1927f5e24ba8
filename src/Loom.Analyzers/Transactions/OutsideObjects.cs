using Loom.Analyzers.Checks;
using Loom.Analyzers.Code;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.Operations;
using static Loom.Analyzers.Code.Variables;
using static Loom.Analyzers.Transactions.StoreApi;

namespace Loom.Analyzers.Transactions;

/// <summary>
/// Finds a transaction's function that changes an object from outside and puts it. The commit does not protect a read
/// from outside, and a retry finds the object already changed, so that 5 - 1 becomes 3.
/// </summary>
internal sealed class OutsideObjects(ProjectSource source)
{
    private readonly ValueOrigins origins = new(source);

    /// <param name="function">A lambda or a local function that Loom runs as a transaction.</param>
    public IEnumerable<Diagnostic> Check(IOperation function) =>
        Check(function, function.Descendants().OfType<IInvocationOperation>().SelectMany(WritesOf));

    /// <param name="call">Any call. The function of an update also runs again after a conflict.</param>
    public IEnumerable<Diagnostic> CheckUpdate(IInvocationOperation call) =>
        FunctionOfUpdate(call) is { } function && TransactionFunctionOf(call) is null
            ? Check(function, WritesOf(call))
            : [];

    private IEnumerable<Diagnostic> Check(IOperation function, IEnumerable<(Expression Put, Expression Value)> writes)
    {
        HashSet<ISymbol> reported = new(SymbolEqualityComparer.Default);
        foreach ((Expression put, Expression value) in writes)
        {
            if (OutsideUseOf(value, function) is not { } use || SymbolOf(use) is not { } variable)
            {
                continue;
            }

            // To set a property of a new object, such as its id, does no harm in a second run.
            bool isRead = origins.WaysToReads(new(use)).Any() && !StaleCopies.ReadsAgain(function, put);
            ISymbol?[] names = [.. NamesOf(value, function)];
            IOperation? change = function
                .Descendants()
                .FirstOrDefault(part => Changes(part, names, write => isRead || Accumulates(write)));
            if (change is not null && reported.Add(variable))
            {
                yield return TransactionRules.OutsideObject.At(change, variable.Name);
            }
        }

        // The fix of an object that is put also resets its variable.
        foreach (Diagnostic finding in reported.Count == 0 ? KeptState.Check(function) : [])
        {
            yield return finding;
        }
    }

    /// <summary>Returns the use of a variable from outside the function that a value may come from, or null.</summary>
    public IOperation? OutsideUseOf(Expression value, IOperation function) =>
        SameObjects(value, function)
            .FirstOrDefault(use => !IsDeclaredIn(SymbolOf(use)!, function) && !IsReplacedBefore(use, function));

    private IEnumerable<(Expression Put, Expression Value)> WritesOf(IInvocationOperation call)
    {
        Expression own = new(call);
        if (FunctionOfUpdate(call) is { } update)
        {
            return update.Results().Select(result => (own, new Expression(result)));
        }

        IEnumerable<Expression> puts = IsTransactionCall(call, "Insert") ? [own] : new StaleCopies(source).PutsOf(own);
        return puts.Select(put => (put, StaleCopies.ValueOf(put)));
    }

    /// <summary>Returns the lambda of a call of <c>UpdateAsync</c>, or null for any other call.</summary>
    public static IOperation? FunctionOfUpdate(IInvocationOperation call) =>
        IsReadOfKey(call) ? call.Argument("update") as IAnonymousFunctionOperation : null;

    private IEnumerable<ISymbol?> NamesOf(Expression value, IOperation function) =>
        SameObjects(value, function).Where(use => !IsOwnCopy(use, function)).Select(SymbolOf);

    /// <summary>Returns whether a variable of the function holds a copy, as for a struct or the result of <c>ToList</c>.</summary>
    private bool IsOwnCopy(IOperation use, IOperation function) =>
        IsDeclaredIn(SymbolOf(use)!, function)
        && (
            use.Type?.IsValueType == true
            || (WorkflowApi.IsCollection(use.Type) && OriginOf(use) is IInvocationOperation)
            || OutsideUseOf(new(use), function) is null
        );

    /// <summary>Returns the uses of variables in a function that hold the object of a value, or a collection with it.</summary>
    private IEnumerable<IOperation> SameObjects(Expression value, IOperation function) =>
        origins
            .Trail(value)
            .Where(one => one.Call is null)
            .Select(one => one.Operation)
            .TakeWhile(one => one is not IWithOperation)
            .Where(one =>
                SymbolOf(one) is not null && function.Contains(one) && !IsQuery(one.Type) && !IsTransaction(one.Type)
            );

    /// <summary>Returns whether each run first gives a variable or a member a new value, or clears its collection.</summary>
    public static bool IsReplacedBefore(IOperation use, IOperation function) =>
        function
            .Descendants()
            .Where(use.EndsAfter)
            .Any(part =>
                (
                    part is IInvocationOperation { TargetMethod.Name: "Clear" }
                    || (part is ISimpleAssignmentOperation && !Accumulates(part))
                )
                && PathOf(TargetOf(part)) is { Count: > 0 } reset
                && reset.Count <= PathOf(use).Count
                && Overlap(reset, PathOf(use))
            );

    private bool Changes(IOperation part, ISymbol?[] names, Func<IOperation, bool> counts)
    {
        // A number is changed in its variable, and an object through its members.
        IEnumerable<IOperation> changed = source.ObjectsChangedBy(part, write =>
            counts(write) && !IsReplacedBefore(TargetOf(write)!, write.Function())
        );
        return changed.Any(one => names.Any(name => AreSame(name, PathOf(one).FirstOrDefault())))
            || (
                SymbolOf(TargetOf(part)) is { } variable
                && names.Any(name => AreSame(name, variable))
                && !IsDeclaredIn(variable, part.Function())
                && Accumulates(part)
                && origins.WaysToReads(new(TargetOf(part)!)).Any()
            );
    }

    /// <summary>Returns whether a change depends on the old value, so that making it twice gives another result.</summary>
    public static bool Accumulates(IOperation write) =>
        write switch
        {
            ISimpleAssignmentOperation set => PathOf(set.Target) is { Count: > 0 } path
                && set.Value.DescendantsAndSelf()
                    .Any(one => PathOf(one).Count == path.Count && Overlap(PathOf(one), path)),
            IInvocationOperation call => call.TargetMethod.Name
                is "Add"
                    or "AddRange"
                    or "Insert"
                    or "Enqueue"
                    or "Push"
                    or "Append"
                    or "RemoveAt"
                    or "Dequeue"
                    or "Pop"
                && call.TargetMethod.ReturnType.SpecialType != SpecialType.System_Boolean,
            _ => write is ICompoundAssignmentOperation or IIncrementOrDecrementOperation,
        };
}

using Loom.Analyzers.Checks;
using Loom.Analyzers.Code;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.Operations;
using static Loom.Analyzers.Code.Variables;
using static Loom.Analyzers.Code.WorkflowApi;
using static Loom.Analyzers.Transactions.StoreApi;

namespace Loom.Analyzers.Transactions;

/// <summary>
/// Finds a put that writes a copy back over the record that it was read from, outside a transaction. At run time Loom
/// recognizes only the object of a read. The result of <c>with</c> is another object, and so is that of a workflow's step.
/// </summary>
internal sealed class StaleCopies(ProjectSource source)
{
    private readonly ValueOrigins origins = new(source);

    /// <param name="call">Any call. It may be a put, or a helper that puts one of its arguments.</param>
    public Diagnostic? Check(IInvocationOperation call)
    {
        if (OutsideObjects.FunctionOfUpdate(call) is { } update)
        {
            return update.Results().Any(result => IgnoresCurrent(call, update, result))
                ? TransactionRules.StaleCopy.At(call)
                : null;
        }

        // Most calls end here, before the analyzer binds any helper that they call.
        if (!IsPut(call) && !call.Arguments.Any(one => MayBeCopy(one.Value) && IsCopyOfRead(new(one.Value))))
        {
            return null;
        }

        return PutsOf(new(call)).Any(IsStale) ? TransactionRules.StaleCopy.At(call) : null;
    }

    /// <summary>Returns whether a put names the record that the read at the end of a way has returned.</summary>
    private bool HasSameRecord(Expression put, List<Expression> way)
    {
        IInvocationOperation call = (IInvocationOperation)put.Operation;
        Expression read = way[way.Count - 1];
        if (!Expression.AreEqual(put.Beside(MapOf(call)), ValueOrigins.MapOfRead(read)))
        {
            return false;
        }

        Expression key = put.Beside(call.Argument("key"))!;
        Expression? keyRead = read.Beside((read.Operation as IInvocationOperation)?.Argument("key"));
        return Expression.AreEqual(key, keyRead) || IsOwnKey(key, way);
    }

    /// <summary>Returns whether a function reads a record itself, so that it can compare that with an earlier read.</summary>
    public static bool ReadsAgain(IOperation function, Expression put) =>
        function
            .Descendants()
            .OfType<IInvocationOperation>()
            .Any(read =>
                IsReadOfKey(read)
                && AreEqual(new Expression(read), put, MapOf)
                && AreEqual(new Expression(read), put, one => one.Argument("key"))
            );

    /// <summary>Returns the puts that a call makes, itself or in the helpers that it calls.</summary>
    public IEnumerable<Expression> PutsOf(Expression call)
    {
        IInvocationOperation invocation = (IInvocationOperation)call.Operation;
        if (IsPut(invocation))
        {
            return [call];
        }

        return call.Depth == Expression.MaxDepth
            ? []
            : source
                .CalleesOf(invocation)
                .SelectMany(callee => callee.Descendants())
                .OfType<IInvocationOperation>()
                .Where(inner => inner.Arguments.Length > 0)
                .SelectMany(inner => PutsOf(new Expression(inner, call)));
    }

    public static Expression ValueOf(Expression put) =>
        put.Beside(((IInvocationOperation)put.Operation).Argument("value"))!;

    private static bool AreEqual(Expression one, Expression other, Func<IInvocationOperation, IOperation?> part) =>
        Expression.AreEqual(
            one.Beside(part((IInvocationOperation)one.Operation)),
            other.Beside(part((IInvocationOperation)other.Operation))
        );

    private static bool MayBeCopy(IOperation value) =>
        value.Unwrapped().Type is { } type
        && !IsOfLoom(type)
        && (type.IsRecord || (!IsOfDotNet(type) && value.Ancestors().Any(one => TakesJob(one.Method()))));

    private bool IsCopyOfRead(Expression value) => origins.WaysToReads(value).Any(HasCopy);

    private static bool HasCopy(List<Expression> way) =>
        way.Exists(one => one.Operation is IWithOperation || IsJobCall(one.Operation, "StepAsync"));

    /// <summary>Recognizes <c>UpdateAsync(key, _ => old with { … })</c>, which is a put in disguise.</summary>
    private bool IgnoresCurrent(IInvocationOperation call, IOperation update, IOperation result) =>
        TransactionFunctionOf(call) is null
        && !Mentions(update, update.Method()!.Parameters[0])
        && !IsFenced(new(call))
        && origins
            .WaysToReads(new(result))
            .Any(way => way.Exists(one => one.Operation is IWithOperation) && HasSameRecord(new(call), way));

    /// <summary>Recognizes <c>await map.GetAsync(key) ?? new()</c>. Of two requests that both find nothing, one would be lost.</summary>
    private bool MayBeNew(Expression value, List<Expression> way) =>
        way[way.Count - 1].Operation is IInvocationOperation
        && origins.Trail(value).Exists(one => one.Operation is IObjectCreationOperation);

    private bool IsStale(Expression put) =>
        !IsFenced(put)
        && origins
            .WaysToReads(ValueOf(put))
            .Any(way =>
                (HasCopy(way) || MayBeNew(ValueOf(put), way))
                // A helper that makes both the read and the put has the error itself.
                && (put.Call is null || way.Exists(one => one.Call is null))
                && IsUnprotected(way[way.Count - 1], put)
                && HasSameRecord(put, way)
            );

    /// <summary>Inside a transaction's function each read is protected, also one that goes through the map.</summary>
    private static bool IsUnprotected(Expression read, Expression put)
    {
        if (!IsTransactionCall(put.Operation, "Put"))
        {
            return true;
        }

        // The function may be that of a helper, which gets no transaction from its caller.
        for (Expression? place = put; place is not null; place = place.Call)
        {
            if (TransactionFunctionOf(place.Operation) is { } function)
            {
                return !IsInside(read, function) && !ReadsAgain(function, put);
            }
        }

        return false;
    }

    private static bool IsInside(Expression? code, IOperation function) =>
        code is not null
        && (
            function.Contains(code.Operation)
            || IsTransactionCall(code.Operation, "GetAsync", "GetRecordAsync")
            || IsInside(code.Call, function)
        );

    /// <summary>Returns whether a put stands under a lock, which keeps the other writers out.</summary>
    private static bool IsFenced(Expression put)
    {
        IInvocationOperation call = (IInvocationOperation)put.Operation;
        IOperation?[] targets = [call.Receiver(), MapOf(call), TransactionFunctionOf(call)?.PassedTo()?.Receiver()];
        return targets
            .Select(target => OriginOf(target) ?? target)
            .SelectMany(target => target.DescendantsAndSelf())
            .Any(part => NameOf(part.Type) == "Loom.FencedStore");
    }

    /// <summary>Recognizes a key such as <c>order.Id</c>, which is a member of the record that no copy has changed.</summary>
    private bool IsOwnKey(Expression key, List<Expression> way)
    {
        key = key.Resolved();
        Expression read = way[way.Count - 1];
        if (key.Operation is not IMemberReferenceOperation { Instance: { } owner } member)
        {
            // The key of `foreach (var (key, value) in records)`.
            return key.Operation is ILocalReferenceOperation && IsMap(read.Operation.Type) && ComesFrom(key, read);
        }

        bool isChanged = way.Exists(step =>
            step.Operation is IWithOperation copy
            && copy.Initializer.Initializers.Any(one =>
                one is IAssignmentOperation { Target: IMemberReferenceOperation set }
                && AreSame(set.Member, member.Member)
            )
        );

        return !isChanged && ComesFrom(key.Beside(owner)!, read);
    }

    private bool ComesFrom(Expression value, Expression read) =>
        origins.WaysToReads(value).Any(way => way[way.Count - 1].Operation == read.Operation);
}

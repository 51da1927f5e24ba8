using Loom.Analyzers.Code;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.Operations;
using static Loom.Analyzers.Transactions.StoreApi;

namespace Loom.Analyzers.Transactions;

/// <summary>Follows the code of a transaction through the helpers and repositories of the project.</summary>
internal sealed class TransactionCode(ProjectSource source)
{
    private readonly Dictionary<IOperation, bool> writes = [];

    /// <summary>Returns whether a call writes in its caller's transaction, itself, in a helper, or in a lambda that it gets.</summary>
    public bool Writes(IInvocationOperation call)
    {
        if (!writes.TryGetValue(call, out bool result))
        {
            result = Reach(call).Any(IsWrite);
            writes[call] = result;
        }

        return result;
    }

    /// <summary>Returns whether a call rolls back or calls <c>KeepWrites</c>, itself or in a helper.</summary>
    public bool Decides(IInvocationOperation call) =>
        Reach(call).Any(one => IsTransactionCall(one, "Rollback", "KeepWrites"));

    /// <summary>Returns a call, and each call that it may lead to in the same transaction.</summary>
    public IEnumerable<IInvocationOperation> Reach(IInvocationOperation start)
    {
        HashSet<IInvocationOperation> seen = [start];
        Stack<IInvocationOperation> open = new([start]);
        while (open.Count > 0)
        {
            IInvocationOperation call = open.Pop();
            yield return call;
            IEnumerable<IInvocationOperation> next = FunctionsRunBy(call)
                .SelectMany(function => function.PartsOfBody())
                .OfType<IInvocationOperation>();
            foreach (IInvocationOperation inner in next.Where(seen.Add))
            {
                open.Push(inner);
            }
        }
    }

    // A function that Loom gets is a transaction of its own, or that of an update.
    private IEnumerable<IOperation> FunctionsRunBy(IInvocationOperation call) =>
        IsOfLoom(call.TargetMethod)
            ? []
            : source
                .CalleesOf(call)
                .Concat(call.Arguments.Select(one => source.BodyOf(one.Value.Unwrapped())).OfType<IOperation>());
}

using Loom.Analyzers.Checks;
using Loom.Analyzers.Code;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.Operations;
using static Loom.Analyzers.Code.Variables;

namespace Loom.Analyzers.Transactions;

/// <summary>
/// Finds an update such as <c>topic => topic.Draft = new Topic()</c>. It looks like a change of one property. But if the
/// assigned value has the record's type, C# makes it the function's result, and the update stores it as the whole record.
/// Likewise, <c>count => count++</c> stores the old count.
/// </summary>
internal static class AssignmentResults
{
    public static IEnumerable<Diagnostic> Check(IInvocationOperation call, ProjectSource source)
    {
        if (
            !call.TargetMethod.Name.StartsWith("Update", StringComparison.Ordinal)
            || !StoreApi.IsOfLoom(call.TargetMethod)
            || call.Argument("update") is not { } update
            || source.BodyOf(update) is not { } function
            || function.Method() is not { Parameters.Length: > 0 } method
        )
        {
            return [];
        }

        IParameterSymbol record = method.Parameters[method.Parameters.Length - 1];
        bool isInFile = function.Syntax.SyntaxTree == call.Syntax.SyntaxTree;

        // A function without a result can change only the object that it gets.
        IEnumerable<IOperation> results = method.ReturnsVoid
            ? function
                .PartsOfBody()
                .Where(one => one is IAssignmentOperation && AreSame(SymbolOf(TargetOf(one)), record))
            : function.Results();
        return from result in results
            let mistake = method.ReturnsVoid
                ? "nothing here, so the new value would be lost"
                : MistakeOf(record, result)
            where mistake is not null
            select TransactionRules.AssignmentAsResult.At(isInFile ? result : update, record.Name, mistake);
    }

    private static string? MistakeOf(IParameterSymbol record, IOperation result) =>
        result.Unwrapped() switch
        {
            IIncrementOrDecrementOperation { IsPostfix: true } step when AreSame(SymbolOf(step.Target), record) =>
                "the old value here, so nothing would change",
            IConditionalOperation { WhenFalse: { } other } choice => MistakeOf(record, choice.WhenTrue)
                ?? MistakeOf(record, other),
            ISwitchExpressionOperation choice => choice
                .Arms.Select(arm => MistakeOf(record, arm.Value))
                .FirstOrDefault(one => one is not null),
            _ when AssignsMemberOf(record, result) => "the assigned value here, which would replace the whole record",
            _ => null,
        };

    private static bool AssignsMemberOf(IParameterSymbol record, IOperation? result) =>
        result?.Unwrapped() switch
        {
            IConditionalAccessOperation { WhenNotNull: IAssignmentOperation } access => AreSame(
                SymbolOf(StartOf(access.Operation)),
                record
            ),
            (IAssignmentOperation or IIncrementOrDecrementOperation) and var write => TargetOf(write)
                is { } target
                    and not IParameterReferenceOperation
                && Mentions(StartOf(target), record),
            _ => false,
        };
}

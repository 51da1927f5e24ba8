using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp.Syntax;
using Microsoft.CodeAnalysis.Operations;
using static Loom.Jobs.Analyzers.WorkflowApi;

namespace Loom.Jobs.Analyzers;

/// <summary>
/// Finds the catch blocks of a workflow that swallow the cancel of its job, or that never run because they expect the
/// step's own exception.
/// </summary>
internal static class CatchRules
{
    /// <summary>
    /// Returns the warning for a catch block around calls of the job, or null if the block is correct.
    /// </summary>
    public static Diagnostic? Check(ICatchClauseOperation clause)
    {
        if (clause.Parent is not ITryOperation attempt || !MayCallJob(attempt.Body))
        {
            return null;
        }

        Location place = ((CatchClauseSyntax)clause.Syntax).CatchKeyword.GetLocation();
        string type = NameOf(clause.ExceptionType);
        if (type is "System.Object" or "System.Exception" or "System.SystemException")
        {
            bool goesOn = clause.Filter is null && !clause.Handler.Descendants().Any(one => one is IThrowOperation);
            return goesOn && !attempt.Catches.Any(CatchesCancel)
                ? Diagnostic.Create(Rules.SwallowedCancel, place)
                : null;
        }

        bool mayRun =
            CatchesCancel(clause)
            || type is "Loom.Jobs.StepFailedException" or "Loom.Jobs.JobFailedException"
            || MayThrowItself(attempt.Body);
        return mayRun ? null : Diagnostic.Create(Rules.WrongCatch, place, clause.ExceptionType.Name);
    }

    /// <summary>
    /// Returns a warning if the code reads the <c>InnerException</c> of a <c>StepFailedException</c>, which is always
    /// null. Otherwise it returns null.
    /// </summary>
    public static Diagnostic? Check(IPropertyReferenceOperation read) =>
        read.Property.Name == "InnerException" && NameOf(read.Instance?.Type) == "Loom.Jobs.StepFailedException"
            ? Diagnostic.Create(Rules.WrongCatch, read.Syntax.GetLocation(), "TException")
            : null;

    private static bool CatchesCancel(ICatchClauseOperation clause) =>
        NameOf(clause.ExceptionType) is "System.OperationCanceledException" or "Loom.Jobs.JobCanceledException";

    /// <summary>
    /// Returns whether the code may throw an exception of its own, because it does more than call its job. It may parse
    /// a result, for example.
    /// </summary>
    private static bool MayThrowItself(IOperation code) =>
        code switch
        {
            IThrowOperation or IArrayElementReferenceOperation => true,
            IPropertyReferenceOperation { Property.IsIndexer: true } => true,
            IAnonymousFunctionOperation when IsContext(ReceiverOf(code)?.TargetMethod.ContainingType) => false,
            IInvocationOperation { TargetMethod.ContainingType: var type }
                when !IsContext(type) && !IsAwaitable(type) && NameOf(type) != "System.TimeSpan" => true,
            _ => code.ChildOperations.Any(MayThrowItself),
        };
}

using Loom.Analyzers.Code;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.Operations;
using static Loom.Analyzers.Code.WorkflowApi;

namespace Loom.Analyzers.Checks;

/// <summary>Finds a <c>ContinueAsNewAsync</c> before a clean-up. That call never returns, and throws nothing.</summary>
internal sealed class SkippedCleanUps(WorkflowCode code)
{
    public IEnumerable<Diagnostic> Check(IOperation operation)
    {
        if (
            IsJobCall(operation, "ContinueAsNewAsync")
            && code.CallsLeadingTo(operation)
                .Exists(site => site.AncestorsInFunction().Any(scope => CleansUpAfter(scope, site)))
        )
        {
            yield return Rules.SkippedCleanUp.At(operation);
        }
    }

    private bool CleansUpAfter(IOperation scope, IOperation call) =>
        scope switch
        {
            ITryOperation { Finally: { } last } => !last.Contains(call) && code.MayCallJob(last),
            IUsingOperation { IsAsynchronous: true } block => HasJob(block.Resources),
            IBlockOperation block => block.Operations.Any(line =>
                line is IUsingDeclarationOperation { IsAsynchronous: true } && call.EndsAfter(line) && HasJob(line)
            ),
            _ => false,
        };

    private bool HasJob(IOperation resource) => code.Reach(resource).Any(one => code.HoldsJob(one.Type));
}

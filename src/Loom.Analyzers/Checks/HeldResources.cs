using Loom.Analyzers.Code;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.Operations;
using static Loom.Analyzers.Code.Variables;
using static Loom.Analyzers.Code.WorkflowApi;

namespace Loom.Analyzers.Checks;

/// <summary>
/// Finds a <c>using</c> that spans a call of the job. It is never disposed of if the job is suspended.
/// </summary>
internal sealed class HeldResources(WorkflowCode code)
{
    public IEnumerable<Diagnostic> Check(IOperation operation)
    {
        IOperation? resource = operation switch
        {
            IUsingOperation block when code.MayCallJob(block.Body) => block.Resources,
            IUsingDeclarationOperation line
                when line.StatementsAfter().TakeWhile(line.Parent!.Contains).Any(code.MayCallJob) =>
                line.DeclarationGroup,
            _ => null,
        };
        if (resource is not null && !IsHarmless(OriginOf(resource) ?? resource))
        {
            yield return Rules.Leak.At(resource, "What this using holds");
        }
    }

    /// <summary>
    /// Returns whether a resource holds nothing that another job needs, like a log scope, or is a part of the workflow,
    /// which the last replay disposes of.
    /// </summary>
    private bool IsHarmless(IOperation resource) =>
        resource
            .DescendantsAndSelf()
            .Any(one =>
                one switch
                {
                    IInvocationOperation call => call.TargetMethod.Name is "BeginScope" or "StartActivity"
                        || (code.SharesJob(call) && !IsJobCall(call, "NewGuid")),
                    IObjectCreationOperation => code.HoldsJob(one.Type)
                        || NameOf(one.Type) is "System.Threading.SemaphoreSlim" or "System.IO.MemoryStream",
                    _ => false,
                }
            );
}

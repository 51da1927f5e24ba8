using Loom.Analyzers.Checks;
using Loom.Analyzers.Code;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp.Syntax;
using Microsoft.CodeAnalysis.Operations;

namespace Loom.Analyzers.Fixes;

/// <summary>Replaces one member with its counterpart on the job, such as <c>job.UtcNow</c> for the clock.</summary>
internal static class MemberFixes
{
    public static IEnumerable<Fix> Replace(FixSite site)
    {
        IInvocationOperation? call = site.Operation as IInvocationOperation;
        string? text = Rules.Describe(site.Operation) switch
        {
            "DateTime.UtcNow" => $"{site.Job}.UtcNow.UtcDateTime",
            "DateTimeOffset.UtcNow" or "TimeProvider.GetUtcNow" => $"{site.Job}.UtcNow",
            "Guid.NewGuid" => $"{site.Job}.NewGuid({NameFor(site)})",
            "Task.Delay" when call!.Argument("delay") is { } delay =>
                $"{site.Job}.DelayAsync({NameFor(site)}, {delay.Syntax})",
            "Task.Result" => $"(await {((IPropertyReferenceOperation)site.Operation).Instance!.Syntax})",
            "Task.Wait" when call!.Arguments.IsEmpty => $"await {call.Instance!.Syntax}",
            _ => null,
        };
        return text is null ? [] : [new Fix($"Use {text}").Replace(site.Operation.Syntax, text)];
    }

    public static IEnumerable<Fix> MoveIntoStep(FixSite site)
    {
        SyntaxNode call = site.Operation.Syntax;
        if (site.Operation.Parent is IAwaitOperation && !site.Code.CallsJob(site.Operation))
        {
            yield return new Fix("Move it into a step").Replace(
                call,
                $"{site.Job}.StepAsync({NameFor(site)}, _ => {call})"
            );
        }
    }

    public static IEnumerable<Fix> UseJobsLogger(FixSite site)
    {
        if ((site.Operation as IInvocationOperation)?.Receiver() is { } logger)
        {
            yield return new Fix("Use the job's logger").Replace(logger.Syntax, $"{site.Job}.Logger");
        }
    }

    /// <summary>Names a new step or id after the variable that gets its value, or else after its method.</summary>
    public static string NameFor(FixSite site) =>
        site.NewCallName(
            site.Operation.Syntax.FirstAncestorOrSelf<VariableDeclaratorSyntax>()?.Identifier.Text
                ?? (site.Operation as IInvocationOperation)?.TargetMethod.Name.Replace("Async", "")
                ?? "step"
        );
}

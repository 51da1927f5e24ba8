using Loom.Analyzers.Code;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.Operations;
using static Loom.Analyzers.Code.Variables;
using static Loom.Analyzers.Code.WorkflowApi;

namespace Loom.Analyzers.Checks;

/// <summary>
/// Finds a value that a step and its compensation each get from an injected service. The compensation may run days
/// later, so it could refund another price than the step has charged.
/// </summary>
internal sealed class ServiceValues(WorkflowCode code)
{
    public IEnumerable<Diagnostic> Check(IOperation step)
    {
        List<StepFunction> functions = [.. StepFunction.Of(step, code)];
        IEnumerable<IOperation> captured = functions
            .Where(one => one.IsUndo || IsInCleanUp(step))
            .SelectMany(function => function.Parts.Where(part => function.WorkflowVariableOf(part) is not null))
            .SelectMany(use => SourcesOf(use, []));

        // The input of a clean-up is recorded only when the clean-up runs, which is too late.
        IOperation? input =
            IsInCleanUp(step) && IsJobCall(step, "StepAsync") ? ((IInvocationOperation)step).Argument("input") : null;
        IEnumerable<IOperation> passed = input?.PartsInFunction().SelectMany(use => SourcesOf(use, [])) ?? [];
        return captured
            .Concat(passed)
            .Concat(ReadByBoth(functions))
            .Select(read => Rules.ServiceValue.At(read, read.Syntax.ToString()));
    }

    private bool IsInCleanUp(IOperation step) =>
        step is IInvocationOperation
        && step.Ancestors().Any(one => one.IsFunction() && code.RoleOf(one) == FunctionRole.CleanUp);

    /// <summary>
    /// Returns the numbers that both functions read. A text is rather an address or a password, which should be fresh.
    /// </summary>
    private IEnumerable<IOperation> ReadByBoth(List<StepFunction> functions) =>
        from undo in functions.Where(one => one.IsUndo)
        from read in undo.Argument.Descendants()
        where
            read.Type?.SpecialType is >= SpecialType.System_Int16 and <= SpecialType.System_Double
            && IsRead(read is IAwaitOperation wait ? wait.Operation : read)
        where
            functions.Exists(run =>
                !run.IsUndo && run.Parts.Any(one => one.Syntax.IsEquivalentTo(read.Syntax, topLevel: false))
            )
        select read;

    /// <summary>
    /// Returns the reads of a service from which the workflow has computed a variable, outside of any step.
    /// </summary>
    private IEnumerable<IOperation> SourcesOf(IOperation use, HashSet<IOperation> seen) =>
        SymbolOf(use) is (ILocalSymbol or IFieldSymbol) and { IsStatic: false } variable && IsData(use.Type)
            ? code.Source.ValuesOf(variable).Where(seen.Add).SelectMany(value => ReadsIn(value, seen))
            : [];

    private IEnumerable<IOperation> ReadsIn(IOperation value, HashSet<IOperation> seen) =>
        value switch
        {
            IAwaitOperation => [],
            _ when IsRead(value) => [value],
            _ => SourcesOf(value, seen).Concat(value.ChildOperations.SelectMany(part => ReadsIn(part, seen))),
        };

    private bool IsRead(IOperation? value) =>
        value switch
        {
            IInvocationOperation call => (code.IsService(call.Receiver()) && !UsesOnlyArguments(call))
                || IsRead(call.Instance),
            IMemberReferenceOperation member => code.IsService(member.Instance) || IsRead(member.Instance),
            _ => false,
        };

    private bool UsesOnlyArguments(IInvocationOperation call) =>
        call.Instance is not null
        && code.Source.CalleeOf(call) is { } body
        && body.Descendants()
            .All(one =>
                !IsThis(one)
                && (one.ConstantValue.HasValue || SymbolOf(one) is not { } variable || IsDeclaredIn(variable, body))
            );

    /// <summary>Returns whether a type is a value that a step could return, and not a client of a service.</summary>
    private static bool IsData(ITypeSymbol? type) =>
        type
            is { IsValueType: true }
                or { IsRecord: true }
                or { SpecialType: SpecialType.System_String }
                or IArrayTypeSymbol
                or { Name: "List" };
}

using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.Operations;
using static Loom.Analyzers.Code.Variables;
using static Loom.Analyzers.Code.WorkflowApi;

namespace Loom.Analyzers.Code;

/// <summary>
/// Follows a task through variables, collections and LINQ, to tell whether any code awaits it. A task that goes anywhere
/// else counts as awaited.
/// </summary>
internal sealed class TaskFlow(ProjectSource source)
{
    /// <summary>Returns whether any code may await a task, or the tasks of a collection.</summary>
    public bool IsAwaited(IOperation value) => IsAwaited(value, []);

    /// <summary>
    /// Recognizes <c>async item => PayAsync(item)</c>. Its caller awaits only the lambda, which ends at once.
    /// </summary>
    public static bool IsWrappedByMistake(IOperation task) =>
        task.Parent is IReturnOperation { IsImplicit: true }
        && task.Function().Method() is { IsAsync: true }
        && IsTask(task.Type);

    /// <summary>Returns the variable that a task is first stored in, alone or among others, or null.</summary>
    public static ISymbol? VariableOf(IOperation value) =>
        value.Parent switch
        {
            IVariableInitializerOperation { Parent: IVariableDeclaratorOperation declared } => declared.Symbol,
            IAssignmentOperation write when write.Value == value => PathOf(write.Target).LastOrDefault(),
            IArgumentOperation { Parent: { } call } when PathOf(TargetOf(call)).LastOrDefault() is { } list => list,
            _ => CarrierOf(value) is { } carrier ? VariableOf(carrier) : null,
        };

    /// <summary>
    /// Returns whether a call is where tasks come from, and does not only pass on those of other calls.
    /// </summary>
    public static bool StartsTasks(IInvocationOperation call) =>
        HasTasks(call.Type)
        && (
            !PassesTasksOn(call)
            || call.Arguments.Any(one =>
                one.Value.Unwrapped()
                    is IAnonymousFunctionOperation { Symbol.IsAsync: true }
                        or IMethodReferenceOperation
            )
        );

    private bool IsAwaited(IOperation value, HashSet<IOperation> seen)
    {
        if (!seen.Add(value) || IsWrappedByMistake(value))
        {
            return false;
        }

        // The error for a race is enough.
        if (IsTaskCall(value, "WhenAny"))
        {
            return true;
        }

        if (CarrierOf(value) is { } carrier)
        {
            return IsAwaited(carrier, seen);
        }

        if (VariableOf(value) is { } variable)
        {
            return IsSeenElsewhere(variable)
                || source.UsesOf(variable).Exists(use => IsAwaited(use, seen))
                || (value.Parent is IAssignmentOperation write && IsAwaited(write, seen));
        }

        return value.Parent switch
        {
            IExpressionStatementOperation or IBinaryOperation => false,
            IIsPatternOperation
            {
                Pattern: IConstantPatternOperation or INegatedPatternOperation { Pattern: IConstantPatternOperation }
            } => false,
            IArgumentOperation
            {
                Parent: IInvocationOperation { TargetMethod.Name: "Any" or "Count", Arguments.Length: 1 }
            } => false,
            IForEachLoopOperation loop => loop.Locals.SelectMany(source.UsesOf).Any(use => IsAwaited(use, seen)),
            IArgumentOperation { Parameter: { } parameter, Parent: IInvocationOperation { IsVirtual: false } helper }
                when source.BodyOf(helper.TargetMethod) is not null => source
                .UsesOf(parameter)
                .Exists(use => IsAwaited(use, seen)),
            IAssignmentOperation write => write.Target != value && write.Target is not IDiscardOperation,
            IPropertyReferenceOperation { Property.Name: "Count" or "Length" } => false,
            IInvocationOperation call => TargetOf(call) != value
                || call.Arguments.Any(one => one.Parameter?.RefKind == RefKind.Out),
            _ => true,
        };
    }

    /// <summary>Returns whether other code may reach the content of a variable under another name.</summary>
    private bool IsSeenElsewhere(ISymbol variable) =>
        variable is IParameterSymbol
        || variable.DeclaredAccessibility is not (Accessibility.Private or Accessibility.NotApplicable)
        || source.ValuesOf(variable).Any(one => !IsTask(one.Type) && PathOf(one).Count > 0);

    /// <summary>
    /// Returns the expression around a value that still contains its tasks, such as a list of them, or null.
    /// </summary>
    private static IOperation? CarrierOf(IOperation value) =>
        value.Parent switch
        {
            IConversionOperation
            or IConditionalOperation
            or IConditionalAccessOperation
            or ICoalesceOperation
            or ISwitchExpressionArmOperation
            or ISwitchExpressionOperation => value.Parent,
            IArrayInitializerOperation
            or IArrayCreationOperation
            or IArrayElementReferenceOperation
            or ICollectionExpressionOperation
            or ISpreadOperation
            or ITupleOperation => value.Parent,
            IArgumentOperation { Parent.Parent: IObjectOrCollectionInitializerOperation list } => list.Parent,
            IArgumentOperation { Parent: IInvocationOperation call } when PassesTasksOn(call) => call,
            IInvocationOperation call when PassesTasksOn(call) => call,
            IPropertyReferenceOperation read when HasTasks(read.Type) => read,
            IReturnOperation when value.Function().PassedTo() is { } query && PassesTasksOn(query) => query,
            _ => null,
        };

    private static bool PassesTasksOn(IInvocationOperation call) =>
        IsTaskCall(call, "ConfigureAwait")
        || (
            IsOfDotNet(call.TargetMethod.ContainingType)
            && call.TargetMethod.MethodKind != MethodKind.DelegateInvoke
            && HasTasks(call.Type)
        );

    /// <summary>Returns whether a type is a task, or a collection or tuple with tasks.</summary>
    public static bool HasTasks(ITypeSymbol? type) =>
        IsTask(type)
        || (type is IArrayTypeSymbol array && HasTasks(array.ElementType))
        || (type is INamedTypeSymbol { TypeKind: not TypeKind.Delegate } named && named.TypeArguments.Any(HasTasks));
}

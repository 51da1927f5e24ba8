using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.Operations;

namespace Loom.Analyzers.Code;

/// <summary>Finds the way around the compiler's tree of operations, within one member of a class.</summary>
internal static class OperationTree
{
    public static IEnumerable<IOperation> Ancestors(this IOperation operation)
    {
        for (IOperation? parent = operation.Parent; parent is not null; parent = parent.Parent)
        {
            yield return parent;
        }
    }

    /// <summary>Returns the operations around this one, from the inside out, as far as its function reaches.</summary>
    public static IEnumerable<IOperation> AncestorsInFunction(this IOperation operation) =>
        operation.Ancestors().TakeWhile(one => !one.IsFunction());

    /// <summary>Returns an operation and its parts, without the code of the functions that it declares.</summary>
    public static IEnumerable<IOperation> PartsInFunction(this IOperation operation) =>
        operation.IsFunction() ? [] : operation.ChildOperations.SelectMany(PartsInFunction).Prepend(operation);

    /// <summary>Returns the operations of a function, without the code of the functions that it declares.</summary>
    public static IEnumerable<IOperation> PartsOfBody(this IOperation function) =>
        function.ChildOperations.SelectMany(PartsInFunction);

    /// <summary>Returns the expressions that a function returns.</summary>
    public static IEnumerable<IOperation> Results(this IOperation function) =>
        function.PartsOfBody().Select(part => (part as IReturnOperation)?.ReturnedValue).OfType<IOperation>();

    public static IOperation Root(this IOperation operation) => operation.Ancestors().LastOrDefault() ?? operation;

    /// <summary>Returns the innermost lambda, local function or member that contains an operation.</summary>
    public static IOperation Function(this IOperation operation) =>
        operation.Ancestors().FirstOrDefault(IsFunction) ?? operation.Root();

    public static bool IsFunction(this IOperation operation) =>
        operation is IAnonymousFunctionOperation or ILocalFunctionOperation;

    /// <summary>Returns the method whose code this is, or null for other code, such as an initializer.</summary>
    public static IMethodSymbol? Method(this IOperation function) =>
        function switch
        {
            IAnonymousFunctionOperation lambda => lambda.Symbol,
            ILocalFunctionOperation local => local.Symbol,
            { Parent: null } => function.SemanticModel?.GetDeclaredSymbol(function.Syntax) as IMethodSymbol,
            _ => null,
        };

    public static bool Contains(this IOperation outer, IOperation inner) =>
        outer == inner || inner.Ancestors().Contains(outer);

    /// <summary>Returns whether an operation ends further down in the text than another one.</summary>
    public static bool EndsAfter(this IOperation operation, IOperation other) =>
        operation.Syntax.Span.End > other.Syntax.Span.End;

    /// <summary>Returns the statement of a block that contains an operation.</summary>
    public static IOperation Statement(this IOperation operation) =>
        operation.Parent is null or IBlockOperation ? operation : operation.Parent.Statement();

    /// <summary>
    /// Returns the statements that follow an operation, in its own block and then in the blocks around it.
    /// </summary>
    public static IEnumerable<IOperation> StatementsAfter(this IOperation operation) =>
        operation
            .AncestorsInFunction()
            .Prepend(operation)
            .Where(one => one.Parent is IBlockOperation or ISwitchCaseOperation)
            .SelectMany(one => one.Parent!.ChildOperations.SkipWhile(sibling => sibling != one).Skip(1));

    /// <summary>Returns the loops of its function that may run an operation more than once.</summary>
    public static IEnumerable<ILoopOperation> Loops(this IOperation operation) =>
        operation
            .AncestorsInFunction()
            .OfType<ILoopOperation>()
            .Where(loop =>
                loop switch
                {
                    IForEachLoopOperation each => !each.Collection.Contains(operation),
                    IForLoopOperation counted => !counted.Before.Any(one => one.Contains(operation)),
                    _ => true,
                }
            );

    /// <summary>Returns an expression without the conversions around it.</summary>
    public static IOperation Unwrapped(this IOperation value) =>
        value switch
        {
            IConversionOperation conversion => conversion.Operand.Unwrapped(),
            IDelegateCreationOperation creation => creation.Target.Unwrapped(),
            _ => value,
        };

    /// <summary>Returns the operation that uses a value, past any conversions.</summary>
    public static IOperation? Consumer(this IOperation value) =>
        value.Ancestors().FirstOrDefault(one => one is not (IConversionOperation or IDelegateCreationOperation));

    /// <summary>
    /// Returns the argument that a value is passed in, alone or in a list, or null if it is no argument.
    /// </summary>
    public static IArgumentOperation? AsArgument(this IOperation value) =>
        value.Consumer() switch
        {
            IArgumentOperation argument => argument,
            (
                IConditionalOperation
                or IArrayInitializerOperation
                or IArrayCreationOperation
                or ICollectionExpressionOperation
            )
            and var outer => outer.AsArgument(),
            _ => null,
        };

    /// <summary>Returns the call that a value is passed to, or null if it is no argument of a call.</summary>
    public static IInvocationOperation? PassedTo(this IOperation value) =>
        value.AsArgument()?.Parent as IInvocationOperation;

    public static IOperation? Argument(this IInvocationOperation call, string name) =>
        call.Arguments.FirstOrDefault(one => one.Parameter?.Name == name)?.Value.Unwrapped();

    /// <summary>Returns the expression before the dot of a call, also for an extension method.</summary>
    public static IOperation? Receiver(this IInvocationOperation call) =>
        (call.TargetMethod.IsExtensionMethod ? call.Arguments.FirstOrDefault()?.Value : call.Instance)?.Unwrapped();
}

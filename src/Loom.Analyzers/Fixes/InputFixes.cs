using Loom.Analyzers.Checks;
using Loom.Analyzers.Code;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp.Syntax;
using Microsoft.CodeAnalysis.Operations;
using static Loom.Analyzers.Code.Variables;
using static Loom.Analyzers.Code.WorkflowApi;

namespace Loom.Analyzers.Fixes;

/// <summary>Lets the job record the values on which a step and its undo depend.</summary>
internal static class InputFixes
{
    private const int MaxDepth = 6;

    private static readonly HashSet<string> PlainTypes =
    [
        "Guid",
        "DateTime",
        "DateTimeOffset",
        "DateOnly",
        "TimeOnly",
        "TimeSpan",
        "Uri",
        "Nullable",
        "List",
        "IReadOnlyList",
        "Queue",
        "HashSet",
        "Dictionary",
    ];

    public static IEnumerable<Fix> PassAsInput(FixSite site)
    {
        if (
            site.Operation.Ancestors().FirstOrDefault(one => IsJobCall(one, "StepAsync"))
            is not IInvocationOperation step
        )
        {
            yield break;
        }

        CapturedVariables captures = new(site.Code);
        List<IOperation> reads = [.. captures.ChangingReadsOf(step).Select(one => one.Read)];
        List<IOperation> functions = [.. StepFunction.Of(step, site.Code).Select(one => one.Argument)];
        if (
            !reads.Contains(site.Operation)
            || !functions.TrueForAll(one => one.Syntax is LambdaExpressionSyntax)
            || reads.Exists(read =>
                !step.Contains(read)
                || !IsPlainData(read.Type!, depth: 0)
                || captures.IsResultOf(step, read)
                || captures.IsChangedBy(step, read)
            )
        )
        {
            yield break;
        }

        yield return step.Argument("input") is { } input
            ? ExtendInput(site, input, reads, functions)
            : AddInput(site, step, reads, functions);
    }

    /// <summary>
    /// Reads the value of a service in a step of its own, so that each replay and each undo gets the same.
    /// </summary>
    public static IEnumerable<Fix> RecordValue(FixSite site)
    {
        IOperation read = site.Operation;
        string function = read is IAwaitOperation wait
            ? $"_ => {wait.Operation.Syntax}"
            : $"_ => Task.FromResult({read.Syntax})";
        string recorded = $"await {site.Job}.StepAsync({MemberFixes.NameFor(site)}, {function})";
        Fix fix = new("Read the value in a step of its own");
        if (
            read.Ancestors().FirstOrDefault(one => one.IsFunction() && site.Code.IsStepCode(one))?.PassedTo()
            is not { } step
        )
        {
            return
            [
                fix.Replace(read.Syntax, read.Consumer() is IVariableInitializerOperation ? recorded : $"({recorded})"),
            ];
        }

        string variable = site.NewVariable("value");
        fix.Insert(step.Statement().Syntax.SpanStart, $"{site.TextOf(read.Type!)} {variable} = {recorded};\n");
        foreach (
            SyntaxNode copy in step
                .Syntax.DescendantNodes()
                .Where(one => one.IsEquivalentTo(read.Syntax, topLevel: false))
        )
        {
            fix.Replace(copy, variable);
        }

        return step.Statement().Syntax is ExpressionStatementSyntax or LocalDeclarationStatementSyntax ? [fix] : [];
    }

    private static Fix AddInput(
        FixSite site,
        IInvocationOperation step,
        List<IOperation> reads,
        List<IOperation> functions
    )
    {
        List<string> values = TextsOf(reads);
        bool isSingle = values.Count == 1;

        // A parameter with the name of the variable hides it, so the functions cannot use the variable by mistake.
        string parameter = isSingle && reads[0].Syntax is IdentifierNameSyntax ? values[0] : site.NewVariable("input");
        Fix fix = ReplaceValues(functions, values, value => isSingle ? parameter : $"{parameter}.{LastName(value)}");
        fix.Insert(
            step.Argument("name")!.AsArgument()!.Syntax.Span.End,
            isSingle ? $", {values[0]}" : $", new {{ {string.Join(", ", values)} }}"
        );
        foreach (IOperation function in functions)
        {
            ReplaceParameters(fix, function, function.Method()!.Parameters.Select(one => one.Name).Prepend(parameter));
        }

        return fix;
    }

    private static Fix ExtendInput(FixSite site, IOperation input, List<IOperation> reads, List<IOperation> functions)
    {
        List<string> values = TextsOf(reads);
        string parameter = site.NewVariable("input");
        bool isPassedAlready = values.SequenceEqual([input.Syntax.ToString()]);
        Fix fix = ReplaceValues(functions, values, value =>
            isPassedAlready ? parameter : $"{parameter}.{LastName(value)}"
        );
        if (!isPassedAlready)
        {
            fix.Replace(input.Syntax, $"new {{ Value = {input.Syntax}, {string.Join(", ", values)} }}");
        }

        foreach (IOperation function in functions)
        {
            IMethodSymbol lambda = function.Method()!;
            ReplaceParameters(fix, function, lambda.Parameters.Skip(1).Select(one => one.Name).Prepend(parameter));
            foreach (IOperation use in site.Code.Source.UsesOf(lambda.Parameters[0]))
            {
                fix.Replace(use.Syntax, isPassedAlready ? parameter : $"{parameter}.Value");
            }
        }

        return fix;
    }

    private static Fix ReplaceValues(List<IOperation> functions, List<string> values, Func<string, string> replacement)
    {
        Fix fix = new("Pass it as the step's input");
        IEnumerable<IOperation> reads = functions
            .SelectMany(function =>
                function.Descendants().Where(one => SymbolOf(one) is { } variable && !IsDeclaredIn(variable, function))
            )
            .Select(WithMembers);
        foreach (SyntaxNode read in reads.Select(one => one.Syntax).Where(one => values.Contains(one.ToString())))
        {
            fix.Replace(read, replacement(read.ToString()));
        }

        return fix;
    }

    private static void ReplaceParameters(Fix fix, IOperation lambda, IEnumerable<string> names) =>
        fix.Replace(
            lambda.Syntax.ChildNodes().First(one => one is ParameterSyntax or ParameterListSyntax),
            $"({string.Join(", ", names)})"
        );

    /// <summary>
    /// Returns whether a value surely comes back the same from JSON, because the step gets the stored copy.
    /// </summary>
    private static bool IsPlainData(ITypeSymbol type, int depth) =>
        depth < MaxDepth
        && type switch
        {
            { TypeKind: TypeKind.Enum }
            or { SpecialType: >= SpecialType.System_Boolean and <= SpecialType.System_String } => true,
            IArrayTypeSymbol array => IsPlainData(array.ElementType, depth + 1),
            INamedTypeSymbol named when IsOfDotNet(named) => PlainTypes.Contains(named.Name)
                && named.TypeArguments.All(one => IsPlainData(one, depth + 1)),
            { TypeKind: TypeKind.Class or TypeKind.Struct, IsAbstract: false } => type.GetMembers()
                .OfType<IFieldSymbol>()
                .Where(field => !field.IsStatic)
                .All(field =>
                    field.AssociatedSymbol is IPropertySymbol { SetMethod.DeclaredAccessibility: Accessibility.Public }
                    && IsPlainData(field.Type, depth + 1)
                ),
            _ => false,
        };

    private static List<string> TextsOf(List<IOperation> reads) =>
        [.. reads.Select(one => one.Syntax.ToString()).Distinct()];

    private static string LastName(string value) => value.Split('.').Last();
}

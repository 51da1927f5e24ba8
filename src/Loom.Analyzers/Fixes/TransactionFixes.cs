using Loom.Analyzers.Code;
using Loom.Analyzers.Transactions;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp.Syntax;
using Microsoft.CodeAnalysis.Operations;
using static Loom.Analyzers.Code.Variables;
using static Loom.Analyzers.Transactions.StoreApi;

namespace Loom.Analyzers.Fixes;

/// <summary>Fixes how the function of a transaction ends, and where it reads.</summary>
internal static class TransactionFixes
{
    /// <summary>The expression for a record that another writer has deleted since the application has checked it.</summary>
    public const string ThrowIfDeleted =
        "throw new System.Collections.Generic.KeyNotFoundException(\"The record has been deleted.\")";

    public static IEnumerable<Fix> OfEarlyReturn(FixSite site)
    {
        if (site.Operation is not { Syntax: StatementSyntax statement } exit)
        {
            yield break;
        }

        const string Title = "Roll back, so that nothing is applied";
        string rollback = $"{site.Transaction}.Rollback();";
        if (CannotRollBack(TransactionFunctionOf(exit)))
        {
            yield return new Fix("Throw, so that nothing is applied").Replace(
                statement,
                "throw new System.InvalidOperationException(\"The transaction cannot make all its writes.\");"
            );
        }
        else if (exit is IReturnOperation { ReturnedValue: { Type: { } type } result } && MayUseTransaction(result))
        {
            // No read may follow the rollback.
            string name = site.NewVariable("result");
            yield return Replace(
                Title,
                $"{site.TextOf(type)} {name} = {((ReturnStatementSyntax)statement).Expression};\n{rollback}\nreturn {name};"
            );
        }
        else
        {
            yield return Replace(Title, $"{rollback}\n{statement}");
        }

        yield return Replace("Commit the earlier writes", $"{site.Transaction}.KeepWrites();\n{statement}");

        Fix Replace(string title, string statements) =>
            new Fix(title).Replace(
                statement,
                statement.Parent is BlockSyntax or SwitchSectionSyntax ? statements : $"{{\n{statements}\n}}"
            );
    }

    /// <summary>Repeats the read of an object at the start of the function, so that each run gets a new object.</summary>
    public static IEnumerable<Fix> ReadInside(FixSite site)
    {
        IOperation change = site.Operation;
        ProjectSource source = site.Code.Source;
        if (
            TransactionFunctionOf(change)
                is not IAnonymousFunctionOperation
                {
                    Syntax: LambdaExpressionSyntax { Block: { } block } lambda
                } function
            || source.ObjectsChangedBy(change, _ => true).Append(TargetOf(change)).FirstOrDefault() is not { } changed
            || new OutsideObjects(source).OutsideUseOf(new(StartOf(changed)), function)
                is not ILocalReferenceOperation use
            || OriginOf(use) is not { } origin
            || origin.Syntax.FirstAncestorOrSelf<EqualsValueClauseSyntax>()?.Value is not { } read
            || source.WritesOf([use.Local]).Any(write => !function.Contains(write))
        )
        {
            yield break;
        }

        string title =
            $"{(origin is IObjectCreationOperation ? "Create" : "Read")} '{use.Local.Name}' inside the transaction";
        bool needsAsync = !function.Symbol.IsAsync && origin.DescendantsAndSelf().Any(one => one is IAwaitOperation);
        if (FixSite.DeclarationOf(use) is { } declaration && source.UsesOf(use.Local).TrueForAll(function.Contains))
        {
            yield return Prepend(declaration.ToString()).Remove(declaration);
        }

        // The code before the transaction may have checked for null, and that check does not cover the new read.
        if (origin is IAwaitOperation && origin.Type?.NullableAnnotation != NullableAnnotation.NotAnnotated)
        {
            yield return Prepend($"{use.Local.Name} = {origin.Syntax} ?? {ThrowIfDeleted};");
        }

        yield return Prepend($"{use.Local.Name} = {read};");

        Fix Prepend(string statement)
        {
            Fix fix = new Fix(title).Insert(block.Statements[0].SpanStart, statement + "\n");
            return needsAsync ? fix.Insert(lambda.SpanStart, "async ") : fix;
        }
    }

    /// <summary>Repeats the initializer of a variable at the start of the function, unless other code has changed it since.</summary>
    public static IEnumerable<Fix> Reset(FixSite site)
    {
        IOperation function = TransactionFunctionOf(site.Operation) ?? site.Operation.Function();
        if (
            function.Syntax is LambdaExpressionSyntax { Block: { } block }
            && TargetOf(site.Operation) is { } target
            && StartOf(target) is ILocalReferenceOperation use
            && OriginOf(use) is { } origin
            && origin.Syntax.FirstAncestorOrSelf<EqualsValueClauseSyntax>()?.Value is { } initial
            && !origin.DescendantsAndSelf().Any(one => one is IInvocationOperation or IAwaitOperation)
            && (SymbolOf(target) is not null && site.Operation is not IInvocationOperation || PathOf(origin).Count == 0)
            && function.Loops().All(loop => loop.Contains(origin))
            && site.Code.Source.WritesOf([use.Local]).All(function.Contains)
        )
        {
            yield return new Fix($"Reset '{use.Local.Name}' in each run").Insert(
                block.Statements[0].SpanStart,
                $"{use.Local.Name} = {initial};\n"
            );
        }
    }

    private static bool MayUseTransaction(IOperation result) =>
        result.DescendantsAndSelf().Any(one => one is IAwaitOperation || IsTransaction(one.Type) || IsQuery(one.Type));
}

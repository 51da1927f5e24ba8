using Loom.Analyzers.Code;
using Loom.Analyzers.Transactions;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp.Syntax;
using Microsoft.CodeAnalysis.Operations;
using Microsoft.CodeAnalysis.Text;
using static Loom.Analyzers.Code.Variables;
using static Loom.Analyzers.Code.WorkflowApi;

namespace Loom.Analyzers.Fixes;

/// <summary>The code that a finding points at, and the names that new code can use there.</summary>
internal sealed class FixSite(SemanticModel model, IOperation operation, WorkflowCode code)
{
    public IOperation Operation => operation;

    public WorkflowCode Code => code;

    /// <summary>
    /// The name of the job here. Where there is none, a fix that needs it does not compile, and is not offered.
    /// </summary>
    public string Job => model.LookupSymbols(Position).FirstOrDefault(one => IsContext(TypeOf(one)))?.Name ?? "job";

    /// <summary>The expression for the transaction here.</summary>
    public string Transaction =>
        model.LookupSymbols(Position).FirstOrDefault(one => !one.IsStatic && StoreApi.IsTransaction(TypeOf(one)))?.Name
        ?? "LoomTransaction.Current?";

    private int Position => operation.Syntax.SpanStart;

    public static FixSite? At(SemanticModel model, TextSpan span, CancellationToken token)
    {
        SyntaxNode node = model.SyntaxTree.GetRoot(token).FindNode(span, getInnermostNodeForTie: true);
        WorkflowCode code = new(new ProjectSource(model, token), new JobHolders(model.Compilation));
        return model.GetOperation(node, token) is { } found ? new FixSite(model, found, code) : null;
    }

    /// <summary>Returns the type of a task's result, or null if it has none.</summary>
    public static ITypeSymbol? ResultOf(IOperation task) =>
        (task.Type as INamedTypeSymbol)?.TypeArguments.FirstOrDefault();

    /// <summary>Returns the statement that declares a local variable and no other, or null.</summary>
    public static SyntaxNode? DeclarationOf(IOperation use) =>
        use is ILocalReferenceOperation
        && OriginOf(use)?.Statement().Syntax is LocalDeclarationStatementSyntax { Declaration.Variables.Count: 1 } line
            ? line
            : null;

    public string TextOf(ITypeSymbol type) => type.ToMinimalDisplayString(model, Position);

    /// <summary>
    /// Returns a quoted name for a new call of the job, with a number if the file has that name already.
    /// </summary>
    public string NewCallName(string stem)
    {
        string file = model.SyntaxTree.ToString();
        return Numbered(stem, "-").Select(one => $"\"{one}\"").First(one => !file.Contains(one));
    }

    /// <summary>Returns a name for a new variable, with a number if the member has that name already.</summary>
    public string NewVariable(string stem) =>
        Numbered(stem, "").First(one => !operation.Root().Syntax.DescendantTokens().Any(token => token.Text == one));

    private static IEnumerable<string> Numbered(string stem, string separator) =>
        Enumerable.Range(1, int.MaxValue).Select(number => number == 1 ? stem : $"{stem}{separator}{number}");

    private static ITypeSymbol? TypeOf(ISymbol symbol) =>
        symbol switch
        {
            IParameterSymbol parameter => parameter.Type,
            ILocalSymbol local => local.Type,
            IFieldSymbol field => field.Type,
            IPropertySymbol property => property.Type,
            _ => null,
        };
}

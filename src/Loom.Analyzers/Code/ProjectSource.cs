using System.Diagnostics.CodeAnalysis;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp.Syntax;
using Microsoft.CodeAnalysis.Operations;
using static Loom.Analyzers.Code.Variables;

namespace Loom.Analyzers.Code;

/// <summary>
/// Finds the code of a method and the uses of a symbol, in any file of the project. It is not thread-safe.
/// </summary>
internal sealed class ProjectSource(SemanticModel file, CancellationToken token)
{
    // With one model for each file, a piece of code is always the same operation object.
    private readonly Dictionary<SyntaxTree, SemanticModel> models = new() { [file.SyntaxTree] = file };
    private readonly Dictionary<ISymbol, List<IOperation>> uses = new(SymbolEqualityComparer.Default);

    /// <summary>Returns the code of a method, or null if the project does not have it.</summary>
    public IOperation? BodyOf(IMethodSymbol? method) =>
        method is null
            ? null
            : DeclarationsOf(method.PartialImplementationPart ?? method)
                .Where(one =>
                    one
                        is BaseMethodDeclarationSyntax
                            or LocalFunctionStatementSyntax
                            or AccessorDeclarationSyntax
                            or ArrowExpressionClauseSyntax
                )
                .Select(OperationOf)
                .FirstOrDefault();

    /// <summary>Returns the code of a lambda or a method group, also if a local variable holds it.</summary>
    public IOperation? BodyOf(IOperation? function) =>
        OriginOf(function) switch
        {
            IAnonymousFunctionOperation lambda => lambda,
            IMethodReferenceOperation group => BodyOf(group.Method),
            _ => null,
        };

    /// <summary>Returns the code that a call runs, or null if it is not known.</summary>
    public IOperation? CalleeOf(IInvocationOperation call) =>
        call.TargetMethod.MethodKind == MethodKind.DelegateInvoke ? BodyOf(call.Instance) : BodyOf(call.TargetMethod);

    /// <summary>Returns the code that a call may run. For an interface, that is each implementation in the project.</summary>
    public IEnumerable<IOperation> CalleesOf(IInvocationOperation call)
    {
        IMethodSymbol method = call.TargetMethod.OriginalDefinition;
        if (method.ContainingType?.TypeKind != TypeKind.Interface || WorkflowApi.IsOfDotNet(method.ContainingType))
        {
            return CalleeOf(call) is { } callee ? [callee] : [];
        }

        return file
            .Compilation.GetSymbolsWithName(method.Name, SymbolFilter.Member, token)
            .OfType<IMethodSymbol>()
            .Where(candidate => Implements(candidate, method))
            .Select(BodyOf)
            .OfType<IOperation>();
    }

    /// <summary>Returns the expressions that name a variable, or that call or name a method.</summary>
    public List<IOperation> UsesOf(ISymbol symbol)
    {
        if (!uses.TryGetValue(symbol, out List<IOperation>? found))
        {
            found =
            [
                .. ScopeOf(symbol)
                    .SelectMany(scope => scope.DescendantNodes())
                    .OfType<SimpleNameSyntax>()
                    .Where(name => name.Identifier.ValueText == symbol.Name)
                    .Select(name => name.AncestorsAndSelf().Select(OperationOf).FirstOrDefault(one => one is not null))
                    .OfType<IOperation>()
                    .Where(use => AreSame(symbol, NamedBy(use))),
            ];
            uses[symbol] = found;
        }

        return found;
    }

    /// <summary>Returns the values that a variable gets, from its initializer and from assignments.</summary>
    public IEnumerable<IOperation> ValuesOf(ISymbol variable)
    {
        IEnumerable<IOperation?> initial = DeclarationsOf(variable)
            .SelectMany(one => one.ChildNodes())
            .OfType<EqualsValueClauseSyntax>()
            .Select(one => (OperationOf(one) as ISymbolInitializerOperation)?.Value);
        IEnumerable<IOperation?> assigned = UsesOf(variable)
            .Select(use => use.Parent is IAssignmentOperation write && write.Target == use ? write.Value : null);
        return initial.Concat(assigned).OfType<IOperation>().Select(one => one.Unwrapped());
    }

    /// <summary>Returns the operations that change the value at a path, or a part of it.</summary>
    public IEnumerable<IOperation> WritesOf(List<ISymbol> path) =>
        UsesOf(path[0])
            .SelectMany(use => use.AncestorsInFunction().Prepend(use))
            .Where(write => PathsChangedBy(write).Any(changed => Overlap(changed, path)));

    /// <summary>Returns what an operation changes, also through a method of an object of the project.</summary>
    public IEnumerable<List<ISymbol>> PathsChangedBy(IOperation write)
    {
        (IOperation? instance, IMethodSymbol? method) = write switch
        {
            IInvocationOperation call => (call.Instance, call.TargetMethod),
            IMethodReferenceOperation group => (group.Instance, group.Method),
            _ => (null, null),
        };
        if (PathOf(instance) is { Count: > 0 } owner && BodyOf(method) is { } body)
        {
            return body.Descendants()
                .Select(one => PathOf(TargetOf(one)))
                .Where(path => path.FirstOrDefault() is IFieldSymbol or IPropertySymbol)
                .Select(path => owner.Concat(path).ToList());
        }

        return [PathOf(TargetOf(write))];
    }

    /// <summary>
    /// Returns the variables and members whose objects an operation changes. Unlike <see cref="PathsChangedBy"/>, it follows
    /// an object into each method of the project that gets it, as an argument or as <c>this</c>.
    /// </summary>
    /// <param name="write">The operation.</param>
    /// <param name="counts">Says which assignments and calls count as a change.</param>
    public IEnumerable<IOperation> ObjectsChangedBy(IOperation write, Func<IOperation, bool> counts) =>
        ObjectsChangedBy(write, counts, []);

    private IEnumerable<IOperation> ObjectsChangedBy(
        IOperation write,
        Func<IOperation, bool> counts,
        HashSet<IOperation> seen
    )
    {
        if (TargetOf(write) is not null && counts(write))
        {
            return OwnerOfTarget(write) is { } owner ? [owner] : [];
        }

        if (write is not IInvocationOperation call || CalleeOf(call) is not { } body || !seen.Add(body))
        {
            return [];
        }

        IOperation[] changed =
        [
            .. body.Descendants().SelectMany(part => ObjectsChangedBy(part, counts, seen)).Select(StartOf),
        ];
        return call
            .Arguments.Where(argument =>
                argument.Value.Type?.IsReferenceType == true
                && changed.Any(one => AreSame(SymbolOf(one), argument.Parameter))
            )
            .Select(argument => argument.Value.Unwrapped())
            .Append(changed.Any(IsThis) ? call.Instance : null)
            .OfType<IOperation>();
    }

    private static bool Implements(IMethodSymbol candidate, IMethodSymbol method) =>
        candidate
            .ContainingType.AllInterfaces.SelectMany(type => type.GetMembers(method.Name))
            .Where(member => AreSame(member, method))
            .Any(member => AreSame(candidate.ContainingType.FindImplementationForInterfaceMember(member), candidate));

    private static ISymbol? NamedBy(IOperation use) =>
        (use as IInvocationOperation)?.TargetMethod ?? (use as IMemberReferenceOperation)?.Member ?? SymbolOf(use);

    private IEnumerable<SyntaxNode> ScopeOf(ISymbol symbol) =>
        symbol.DeclaredAccessibility is Accessibility.Private or Accessibility.NotApplicable
        && symbol.ContainingType is { } owner
            ? DeclarationsOf(owner)
            : file
                .Compilation.SyntaxTrees.Where(tree => tree.GetText(token).ToString().Contains(symbol.Name))
                .Select(tree => tree.GetRoot(token));

    private IEnumerable<SyntaxNode> DeclarationsOf(ISymbol symbol) =>
        symbol
            .OriginalDefinition.DeclaringSyntaxReferences.Where(one =>
                file.Compilation.ContainsSyntaxTree(one.SyntaxTree)
            )
            .Select(one => one.GetSyntax(token));

    [SuppressMessage(
        "MicrosoftCodeAnalysisPerformance",
        "RS1030",
        Justification = "Only the helpers that a workflow uses are bound."
    )]
    private IOperation? OperationOf(SyntaxNode node)
    {
        if (!models.TryGetValue(node.SyntaxTree, out SemanticModel? model))
        {
            model = file.Compilation.GetSemanticModel(node.SyntaxTree);
            models[node.SyntaxTree] = model;
        }

        return model.GetOperation(node, token);
    }
}

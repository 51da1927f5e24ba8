using System.Diagnostics.CodeAnalysis;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp.Syntax;
using Microsoft.CodeAnalysis.Operations;

namespace Loom.Analyzers.Values;

/// <summary>Finds the initializers of a type, as far as this project has their source. It is not thread-safe.</summary>
internal sealed class Initializers(Compilation compilation, CancellationToken token)
{
    private readonly Dictionary<SyntaxTree, SemanticModel> models = [];

    /// <summary>Returns the initializers of the instance members of a type and of its base classes.</summary>
    public IEnumerable<Initializer> Of(INamedTypeSymbol type) =>
        from owner in type.Hierarchy()
        from member in owner.OriginalDefinition.GetMembers()
        where
            member
                is { IsStatic: false, IsImplicitlyDeclared: false }
                    and (IFieldSymbol or IPropertySymbol or IEventSymbol)
        from declaration in DeclarationsOf(member).Where(one => one is not ParameterSyntax)
        from clause in declaration.ChildNodes().OfType<EqualsValueClauseSyntax>()
        let initializer = ModelOf(clause).GetOperation(clause, token) as ISymbolInitializerOperation
        where initializer is not null
        select new Initializer(member, initializer.Value);

    public IEnumerable<SyntaxNode> DeclarationsOf(ISymbol symbol) =>
        symbol
            .DeclaringSyntaxReferences.Where(one => compilation.ContainsSyntaxTree(one.SyntaxTree))
            .Select(one => one.GetSyntax(token));

    [SuppressMessage(
        "MicrosoftCodeAnalysisPerformance",
        "RS1030",
        Justification = "Only the initializers of stored classes are bound."
    )]
    private SemanticModel ModelOf(SyntaxNode node)
    {
        if (!models.TryGetValue(node.SyntaxTree, out SemanticModel? model))
        {
            model = compilation.GetSemanticModel(node.SyntaxTree);
            models[node.SyntaxTree] = model;
        }

        return model;
    }
}

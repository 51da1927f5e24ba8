using Microsoft.CodeAnalysis;
using static Loom.Analyzers.Code.WorkflowApi;

namespace Loom.Analyzers.Code;

/// <summary>
/// Knows the types through which code can reach its job: the context, and helper classes that keep it.
/// </summary>
internal sealed class JobHolders(Compilation compilation)
{
    private readonly Lazy<HashSet<ISymbol>> declared = new(() => FindIn(compilation));

    /// <summary>The names of the project's own helper classes, and of their interfaces.</summary>
    public IEnumerable<string> Names => declared.Value.Select(type => type.Name);

    public bool Contains(ITypeSymbol? type) =>
        type is INamedTypeSymbol named
        && (
            IsContext(named)
            || declared.Value.Contains(named.OriginalDefinition)
            || (!IsOfDotNet(named) && PartsOf(named).Any(IsContext))
        );

    private static HashSet<ISymbol> FindIn(Compilation compilation)
    {
        List<INamedTypeSymbol> types =
        [
            .. compilation.GetSymbolsWithName(_ => true, SymbolFilter.Type).OfType<INamedTypeSymbol>(),
        ];
        HashSet<ISymbol> found = new(SymbolEqualityComparer.Default);

        // A helper may hold the job through another helper, so we search until we find no more.
        int before;
        do
        {
            before = found.Count;
            foreach (
                INamedTypeSymbol type in types.Where(one =>
                    PartsOf(one).Any(part => IsContext(part) || found.Contains(part.OriginalDefinition))
                )
            )
            {
                found.Add(type);
                found.UnionWith(
                    type.AllInterfaces.Where(one => !one.DeclaringSyntaxReferences.IsEmpty)
                        .Select(one => one.OriginalDefinition)
                );
            }
        } while (found.Count > before);

        return found;
    }

    /// <summary>
    /// Returns the types that an object may keep. Of a class in another assembly, only the constructors show that.
    /// </summary>
    private static IEnumerable<ITypeSymbol> PartsOf(INamedTypeSymbol type)
    {
        IEnumerable<ITypeSymbol?> fields = type.GetMembers().OfType<IFieldSymbol>().Select(one => one.Type);
        IEnumerable<ITypeSymbol?> parameters = type
            .InstanceConstructors.SelectMany(one => one.Parameters)
            .Select(one => one.Type);
        return fields.Concat(parameters).Append(type.BaseType).OfType<ITypeSymbol>();
    }
}

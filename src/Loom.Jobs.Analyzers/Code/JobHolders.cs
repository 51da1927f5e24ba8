using Microsoft.CodeAnalysis;
using static Loom.Jobs.Analyzers.Code.WorkflowApi;
using static Loom.Jobs.Analyzers.Code.Variables;

namespace Loom.Jobs.Analyzers.Code;

/// <summary>Knows the types through which code can reach its job: the context, and helper classes that keep it.</summary>
internal sealed class JobHolders(Compilation compilation)
{
    /// <summary>How many helpers may lie between a type and the job. The limit also ends cycles.</summary>
    private const int MaxDepth = 3;

    private readonly Lazy<List<INamedTypeSymbol>> declared = new(() => FindIn(compilation));

    /// <summary>The names of the project's own helper classes, and of their interfaces.</summary>
    public IEnumerable<string> Names => declared.Value.Select(type => type.Name);

    public bool Contains(ITypeSymbol? type) =>
        declared.Value.Exists(one => AreSame(one, type)) || Holds(type, depth: 1);

    private static List<INamedTypeSymbol> FindIn(Compilation compilation) =>
        [
            .. compilation.GetSymbolsWithName(_ => true, SymbolFilter.Type).OfType<INamedTypeSymbol>()
                .Where(type => Holds(type, MaxDepth))
                .SelectMany(type => type.AllInterfaces.Where(one => !one.DeclaringSyntaxReferences.IsEmpty).Prepend(type)),
        ];

    private static bool Holds(ITypeSymbol? type, int depth)
    {
        if (IsContext(type))
        {
            return true;
        }

        if (depth == 0 || type is not INamedTypeSymbol { SpecialType: SpecialType.None } named || IsOfDotNet(named))
        {
            return false;
        }

        IEnumerable<ITypeSymbol> fields = named.GetMembers().OfType<IFieldSymbol>().Select(one => one.Type);
        IEnumerable<ITypeSymbol> parameters = named.InstanceConstructors.SelectMany(one => one.Parameters).Select(one => one.Type);
        return fields.Concat(parameters).Any(one => Holds(one, depth - 1)) || Holds(named.BaseType, depth);
    }
}

using System.Collections.Concurrent;
using System.Collections.Immutable;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.Diagnostics;

namespace Loom.Analyzers.Values;

/// <summary>
/// Finds the initializers that a read would not run, because their stored class has no constructor that Loom can call.
/// </summary>
/// <remarks>
/// Only a call in some other file shows that a class is stored. So the analyzer collects the stored types while the
/// compiler binds the code anyway, and checks them at the end of the compilation.
/// </remarks>
[DiagnosticAnalyzer(LanguageNames.CSharp)]
public sealed class InitializerAnalyzer : DiagnosticAnalyzer
{
    private static readonly DiagnosticDescriptor Unseen = new(
        "LOOMMAP001",
        "A stored class has an initializer that Loom cannot see",
        "Loom reads {0} without running a constructor, so the initializer of {1} has no effect on {2}. {3}.",
        "Reliability",
        DiagnosticSeverity.Error,
        isEnabledByDefault: true,
        customTags: WellKnownDiagnosticTags.CompilationEnd
    );

    public override ImmutableArray<DiagnosticDescriptor> SupportedDiagnostics => [Unseen];

    public override void Initialize(AnalysisContext context)
    {
        context.ConfigureGeneratedCodeAnalysis(GeneratedCodeAnalysisFlags.None);
        context.EnableConcurrentExecution();
        context.RegisterCompilationStartAction(start =>
        {
            ConcurrentDictionary<ITypeSymbol, bool> roots = new(SymbolEqualityComparer.Default);
            start.RegisterOperationAction(
                call => Note(StoredRoots.Of(call.Operation)),
                OperationKind.Invocation,
                OperationKind.ObjectCreation
            );
            start.RegisterSymbolAction(
                type => Note(StoredRoots.OfHandler((INamedTypeSymbol)type.Symbol)),
                SymbolKind.NamedType
            );
            start.RegisterCompilationEndAction(end => Report(end, roots.Keys));

            void Note(IEnumerable<ITypeSymbol> types)
            {
                foreach (ITypeSymbol type in types)
                {
                    roots[type] = true;
                }
            }
        });
    }

    private static void Report(CompilationAnalysisContext context, IEnumerable<ITypeSymbol> roots)
    {
        Initializers initializers = new(context.Compilation, context.CancellationToken);
        HashSet<(Location, string)> reported = [];
        IEnumerable<INamedTypeSymbol> types = StoredTypes.From(roots).Where(one => !HasConstructorForReads(one));
        foreach (INamedTypeSymbol type in types.OrderBy(one => one.ToString(), StringComparer.Ordinal))
        {
            foreach (Initializer unseen in initializers.Of(type).Where(one => !one.IsHarmless))
            {
                string advice = Advice.For(type, unseen, initializers);
                string lacking = unseen.IsStored ? "a record that lacks this property" : "any object that it reads";

                // A base class may have several derived ones, and one attribute fixes them all.
                if (reported.Add((unseen.Location, advice)))
                {
                    context.ReportDiagnostic(
                        Diagnostic.Create(Unseen, unseen.Location, type.Name, unseen.Member.Name, lacking, advice)
                    );
                }
            }
        }
    }

    private static bool HasConstructorForReads(INamedTypeSymbol type) =>
        type.InstanceConstructors.Any(one =>
            (one.Parameters.IsEmpty && !(type.IsValueType && one.IsImplicitlyDeclared))
            || one.HasAttribute("JsonConstructorAttribute")
        );
}

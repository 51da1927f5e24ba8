using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;

namespace Loom.Packages.Tests.Api;

/// <summary>Compiles a program as a user's project would: it sees the public API, and nothing internal.</summary>
internal static class Application
{
    private static readonly CSharpCompilation Empty = CSharpCompilation.Create(
        "Application",
        references: ((string)AppContext.GetData("TRUSTED_PLATFORM_ASSEMBLIES")!)
            .Split(Path.PathSeparator)
            .Where(path => !path.EndsWith(".Tests.dll", StringComparison.Ordinal))
            // FASTER needs these at run time. An application does not compile against them, and has .NET's own async LINQ.
            .Where(path => Path.GetFileName(path) is not ("System.Linq.Async.dll" or "System.Interactive.Async.dll"))
            .Select(path => MetadataReference.CreateFromFile(path)),
        options: new(OutputKind.ConsoleApplication, nullableContextOptions: NullableContextOptions.Enable)
    );

    /// <summary>Returns the errors and warnings of a program with these source files.</summary>
    public static Diagnostic[] Compile(params string[] files) =>
        [
            .. Empty
                .AddSyntaxTrees(files.Select(file => CSharpSyntaxTree.ParseText(file)))
                .GetDiagnostics()
                .Where(problem => problem.Severity >= DiagnosticSeverity.Warning),
        ];
}

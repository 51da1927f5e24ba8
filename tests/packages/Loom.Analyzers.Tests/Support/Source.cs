using System.Collections.Immutable;
using System.Reflection;
using Loom.Analyzers.Values;
using Loom.Testing;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;
using Microsoft.CodeAnalysis.Diagnostics;
using NUnit.Framework;

namespace Loom.Analyzers.Tests.Support;

/// <summary>A small application without workflows: a method that gets a store, and its types in a second file.</summary>
internal sealed class Source(string body, string types = "")
{
    private const string Usings = """
        global using System;
        global using System.Collections.Generic;
        global using System.Collections.Immutable;
        global using System.ComponentModel;
        global using System.ComponentModel.DataAnnotations.Schema;
        global using System.Linq;
        global using System.Text.Json.Serialization;
        global using System.Threading;
        global using System.Threading.Tasks;
        global using Loom;
        global using Loom.Jobs;
        """;

    private static readonly CSharpParseOptions Language = new(LanguageVersion.Preview);

    private static readonly CSharpCompilation Empty = CSharpCompilation.Create(
        "Application",
        [CSharpSyntaxTree.ParseText(Usings, Language)],
        Snippet.References(
            "System.Collections.Immutable",
            "System.ComponentModel.Annotations",
            "System.Memory",
            "System.Linq.Expressions",
            "System.Text.Json"
        ),
        new(OutputKind.DynamicallyLinkedLibrary, nullableContextOptions: NullableContextOptions.Enable)
    );

    private readonly CSharpCompilation compilation = Empty.AddSyntaxTrees(
        CSharpSyntaxTree.ParseText(
            $$"""public static class Program { public static async Task<object?> RunAsync(ILoomStore store) { {{body}} return null; } }""",
            Language
        ),
        CSharpSyntaxTree.ParseText(types, Language)
    );

    /// <summary>Returns the errors of the analyzers, in the order of the text. Fails if the code does not compile.</summary>
    public async Task<Diagnostic[]> ErrorsAsync()
    {
        ImmutableArray<Diagnostic> all = await compilation
            .WithAnalyzers([new TransactionAnalyzer(), new InitializerAnalyzer()])
            .GetAllDiagnosticsAsync();

        // AD0001 reports an exception of an analyzer.
        ILookup<bool, Diagnostic> byIsOurs = all.Where(one =>
                one.Severity == DiagnosticSeverity.Error || one.Id is "AD0001" or "LOOMTXN002"
            )
            .ToLookup(one => one.Id.StartsWith("LOOM", StringComparison.Ordinal));
        Assert.That(byIsOurs[false], Is.Empty, types);
        return [.. byIsOurs[true].OrderBy(one => one.Location.SourceSpan.Start)];
    }

    /// <summary>Runs the method on an empty test store, and returns its result.</summary>
    public async Task<object?> RunAsync()
    {
        using MemoryStream image = new();
        Assert.That(compilation.Emit(image).Success);
        MethodInfo run = Assembly.Load(image.ToArray()).GetType("Program")!.GetMethod("RunAsync")!;
        await using LoomTestStore test = new();
        return await (Task<object?>)run.Invoke(null, [test.Store])!;
    }
}

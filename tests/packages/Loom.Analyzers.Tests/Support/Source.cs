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
internal sealed class Source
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

    private static readonly Project Empty = new AdhocWorkspace()
        .AddProject("Application", LanguageNames.CSharp)
        .WithCompilationOptions(
            new CSharpCompilationOptions(
                OutputKind.DynamicallyLinkedLibrary,
                nullableContextOptions: NullableContextOptions.Enable
            )
        )
        .WithParseOptions(new CSharpParseOptions(LanguageVersion.Preview))
        .AddMetadataReferences(
            Snippet.References(
                "System.Collections.Immutable",
                "System.ComponentModel.Annotations",
                "System.Memory",
                "System.Linq.Expressions",
                "System.Text.Json",
                "System.Threading.Tasks.Parallel"
            )
        )
        .AddDocument("Usings.cs", Usings)
        .Project;

    private readonly Project project;

    public Source(string body, string types = "")
        : this(
            Empty
                .AddDocument(
                    "Program.cs",
                    $$"""public static class Program { public static async Task<object?> RunAsync(ILoomStore store) { {{body}} return null; } }"""
                )
                .Project.AddDocument("Types.cs", types)
                .Project
        ) { }

    private Source(Project project) => this.project = project;

    /// <summary>Returns the errors of the analyzers, in the order of the text. Fails if the code does not compile.</summary>
    public async Task<Diagnostic[]> ErrorsAsync()
    {
        Compilation compilation = (await project.GetCompilationAsync())!;
        ImmutableArray<Diagnostic> all = await compilation
            .WithAnalyzers([new TransactionAnalyzer(), new InitializerAnalyzer()])
            .GetAllDiagnosticsAsync();

        // AD0001 reports an exception of an analyzer.
        ILookup<bool, Diagnostic> byIsOurs = all.Where(one =>
                one.Severity == DiagnosticSeverity.Error || one.Id is "AD0001" or "LOOMTXN002"
            )
            .ToLookup(one => one.Id.StartsWith("LOOM", StringComparison.Ordinal));
        Assert.That(byIsOurs[false], Is.Empty, string.Join("\n", compilation.SyntaxTrees.Skip(1)));
        return [.. byIsOurs[true].OrderBy(one => one.Location.SourceSpan.Start)];
    }

    /// <summary>Returns the messages of the compiler's own errors.</summary>
    public async Task<IEnumerable<string>> CompilerErrorsAsync() =>
        from one in (await project.GetCompilationAsync())!.GetDiagnostics()
        where one.Severity == DiagnosticSeverity.Error
        select $"{one}";

    /// <summary>Returns the result of each fix that is offered for the application's only error, which must have this id.</summary>
    public async Task<List<Source>> OffersAsync(string id)
    {
        Diagnostic[] errors = await ErrorsAsync();
        Assert.That(errors.Select(one => (one.Id, one.Severity)), Is.EqualTo([(id, DiagnosticSeverity.Error)]));
        List<Document> offers = await Snippet.ApplyFixesAsync(project, errors[0]);
        return offers.ConvertAll(one => new Source(one.Project));
    }

    /// <summary>Applies a fix of the application's only error, checks that no error is left, and runs the result.</summary>
    public async Task<object?> FixAndRunAsync(string id, int offer = 0)
    {
        List<Source> offers = await OffersAsync(id);
        Assert.That(offers, Has.Count.GreaterThan(offer));
        Assert.That(await offers[offer].ErrorsAsync(), Is.Empty);
        return await offers[offer].RunAsync();
    }

    /// <summary>Runs the method on an empty test store, and returns its result.</summary>
    public async Task<object?> RunAsync()
    {
        using MemoryStream image = new();
        Assert.That((await project.GetCompilationAsync())!.Emit(image).Success);
        MethodInfo run = Assembly.Load(image.ToArray()).GetType("Program")!.GetMethod("RunAsync")!;
        await using LoomTestStore test = new();
        return await (Task<object?>)run.Invoke(null, [test.Store])!;
    }
}

using System.Collections.Immutable;
using Loom.Jobs.Analyzers;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CodeActions;
using Microsoft.CodeAnalysis.CodeFixes;
using Microsoft.CodeAnalysis.CSharp;
using Microsoft.CodeAnalysis.Diagnostics;
using NUnit.Framework;

namespace Loom.Analyzers.Tests;

/// <summary>The body of a workflow, compiled in a class that has the usual services.</summary>
internal sealed class Snippet(Document document)
{
    private static readonly Project Empty = new AdhocWorkspace()
        .AddProject("Shop", LanguageNames.CSharp)
        .WithCompilationOptions(new CSharpCompilationOptions(OutputKind.DynamicallyLinkedLibrary))
        .WithParseOptions(new CSharpParseOptions(LanguageVersion.Preview))
        .AddMetadataReferences(
            ((string)AppContext.GetData("TRUSTED_PLATFORM_ASSEMBLIES")!)
                .Split(Path.PathSeparator)
                .Select(path => MetadataReference.CreateFromFile(path))
        )
        .AddDocument("Ids.cs", "static class Ids { public static string Next() => $\"{System.Guid.NewGuid()}\"; }")
        .Project;

    public static Snippet Of(
        string body,
        string handler = "IWorkflow<Order>",
        string parameters = "WorkflowContext job",
        string members = ""
    ) =>
        new(
            Empty.AddDocument(
                "Checkout.cs",
                $$"""
                using System;
                using System.Collections.Generic;
                using System.Linq;
                using System.Net.Http;
                using System.Threading;
                using System.Threading.Tasks;
                using Loom;
                using Loom.Jobs;
                using Microsoft.Extensions.Logging;

                public record Order(string Id, string[] Items, DateTimeOffset Due);
                public record Approval(string By);
                public interface IBank { Task<string> ChargeAsync(string key, CancellationToken ct = default); void Notify(); int Fee(int amount); List<string> Payees { get; } }

                public class Checkout(IBank bank, HttpClient http, ILoomStore store, JobQueue jobs, ILogger<Checkout> log, TimeProvider time) : {{handler}}
                {
                    private static readonly SemaphoreSlim Gate = new(1);

                    {{members}}

                    public async Task RunAsync(Order order, {{parameters}})
                    {
                        {{body}}
                    }

                    private Task<string> CallAsync(WorkflowContext job, CancellationToken ct) => http.GetStringAsync(job.IdempotencyKey + DateTime.UtcNow, ct);

                    private Task<string> PayAsync(WorkflowContext job, string name = "pay") => job.StepAsync(name, ct => bank.ChargeAsync(job.IdempotencyKey, ct));

                    private static string Stamp() => $"{DateTime.UtcNow}";
                }
                """
            )
        );

    /// <summary>Fails if the code does not compile.</summary>
    public async Task<ImmutableArray<Diagnostic>> AnalyzeAsync()
    {
        Compilation compilation = (await document.Project.GetCompilationAsync())!;
        Assert.That(compilation.GetDiagnostics().Where(one => one.Severity == DiagnosticSeverity.Error), Is.Empty);
        return await compilation.WithAnalyzers([new WorkflowAnalyzer()]).GetAnalyzerDiagnosticsAsync();
    }

    public async Task<Snippet> FixAsync(Diagnostic finding)
    {
        List<CodeAction> offers = [];
        await new WorkflowFixes().RegisterCodeFixesAsync(
            new CodeFixContext(document, finding, (offer, _) => offers.Add(offer), default)
        );
        ImmutableArray<CodeActionOperation> changes = await offers.Single().GetOperationsAsync(default);
        return new Snippet(changes.OfType<ApplyChangesOperation>().Single().ChangedSolution.GetDocument(document.Id)!);
    }

    public async Task<string> TextAsync() => (await document.GetTextAsync()).ToString();
}

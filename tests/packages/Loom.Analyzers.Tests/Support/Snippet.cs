using System.Collections.Immutable;
using System.Globalization;
using System.Reflection;
using Loom.Analyzers.Fixes;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CodeActions;
using Microsoft.CodeAnalysis.CodeFixes;
using Microsoft.CodeAnalysis.CSharp;
using Microsoft.CodeAnalysis.CSharp.Syntax;
using Microsoft.CodeAnalysis.Diagnostics;
using NUnit.Framework;

namespace Loom.Analyzers.Tests.Support;

/// <summary>The body of a workflow, compiled in a class that has the usual services.</summary>
internal sealed class Snippet(Document document)
{
    private const int MaxFixes = 5;

    private const string Shared = """
        global using System;
        global using System.Collections.Generic;
        global using System.Linq;
        global using System.Net.Http;
        global using System.Threading;
        global using System.Threading.Channels;
        global using System.Threading.Tasks;
        global using Loom;
        global using Loom.Analyzers.Tests.Support;
        global using Loom.Jobs;
        global using Microsoft.Extensions.Logging;

        static class Ids { public static string Next() => $"{Guid.NewGuid()}"; }
        public interface IBank { Task<string> ChargeAsync(string key, CancellationToken ct = default); void Notify(); int Fee(int amount); List<string> Payees { get; } }
        public class Mail { public string To { get; set; } public int Sent { get; set; } public void Count() => Sent++; }
        public class Audit { int seen; public void Note() => seen++; public void Check(Order order) => ArgumentNullException.ThrowIfNull(order); public int Size(Order order) => order.Items.Length; }
        """;

    private static readonly Project Empty = new AdhocWorkspace()
        .AddProject("Shop", LanguageNames.CSharp)
        .WithCompilationOptions(new CSharpCompilationOptions(OutputKind.DynamicallyLinkedLibrary))
        .WithParseOptions(new CSharpParseOptions(LanguageVersion.Preview))
        .AddMetadataReferences(References())
        .AddDocument("Shared.cs", Shared)
        .Project;

    private Task<ImmutableArray<Diagnostic>>? analysis;

    /// <summary>Returns the assemblies that each snippet needs, and those with these names.</summary>
    public static IEnumerable<MetadataReference> References(params string[] further) =>
        ((string)AppContext.GetData("TRUSTED_PLATFORM_ASSEMBLIES")!)
            .Split(Path.PathSeparator)
            .Where(path => IsNeeded(path) || further.Contains(Path.GetFileNameWithoutExtension(path)))
            .Select(path => MetadataReference.CreateFromFile(path));

    /// <summary>Returns the file of a finding as each of its fixes leaves it.</summary>
    public static async Task<List<Document>> ApplyFixesAsync(Project project, Diagnostic finding)
    {
        List<CodeAction> offers = [];
        CodeFixes fixes = new();
        Document file = project.GetDocument(finding.Location.SourceTree)!;
        if (fixes.FixableDiagnosticIds.Contains(finding.Id))
        {
            await fixes.RegisterCodeFixesAsync(
                new CodeFixContext(file, finding, (offer, _) => offers.Add(offer), default)
            );
        }

        ImmutableArray<CodeActionOperation>[] changes = await Task.WhenAll(
            offers.Select(offer => offer.GetOperationsAsync(default))
        );
        return
        [
            .. changes.Select(one =>
                one.OfType<ApplyChangesOperation>().Single().ChangedSolution.GetDocument(file.Id)!
            ),
        ];
    }

    public static Snippet Of(
        string body,
        string handler = "IWorkflow<Order>",
        string parameters = "WorkflowContext job",
        string members = "",
        string otherFile = ""
    ) =>
        new(
            Empty
                .AddDocument("Other.cs", otherFile)
                .Project.AddDocument(
                    "Checkout.cs",
                    $$"""
                    public class Checkout(IShop shop, IBank bank, Audit audit, HttpClient http, ILoomStore store, JobQueue jobs, ILogger<Checkout> log, TimeProvider time) : {{handler}}
                    {
                        private static readonly SemaphoreSlim Gate = new(1);
                        private static readonly TimeSpan Hour = TimeSpan.FromHours(1), Forever = Timeout.InfiniteTimeSpan;

                        public async Task RunAsync(Order order, {{parameters}})
                        {
                            {{body.ReplaceLineEndings("\n        ")}}
                        }

                        {{members}}

                        private Task<string> CallAsync(WorkflowContext job, CancellationToken ct) => http.GetStringAsync(job.IdempotencyKey + DateTime.UtcNow, ct);

                        private Task<string> PayAsync(WorkflowContext job, string name = "pay") => job.StepAsync(name, ct => shop.DoAsync(name));

                        private Task PauseAsync(WorkflowContext job, string name = "pause") => job.DelayAsync(name, Hour);

                        private Task BookAsync(WorkflowContext job, string name = "book") => job.StepAsync(name, _ => shop.DoAsync(name), undo: _ => shop.DoAsync($"undo {name}"));

                        private static string Stamp() => $"{DateTime.UtcNow}";
                    }
                    """
                )
        );

    /// <summary>
    /// Returns the analyzer's findings in the order of their rules. Fails if the code does not compile.
    /// </summary>
    public Task<ImmutableArray<Diagnostic>> AnalyzeAsync() => analysis ??= RunAnalyzerAsync();

    /// <summary>Returns the findings in short, such as "warning 3, error 12".</summary>
    public async Task<string> FindingsAsync() =>
        string.Join(
            ", ",
            (await AnalyzeAsync()).Select(one =>
                $"{one.Severity.ToString().ToLowerInvariant()} {int.Parse(one.Id[^3..], CultureInfo.InvariantCulture)}"
            )
        );

    /// <summary>Returns the result of each fix that is offered for a finding, by default the first.</summary>
    public async Task<List<Snippet>> OffersAsync(int finding = 0) => await OffersAsync((await AnalyzeAsync())[finding]);

    /// <summary>Takes the first offer for each finding, until the analyzer is silent.</summary>
    public async Task<Snippet> FixAllAsync()
    {
        Snippet current = this;
        for (int fixes = 0; await current.AnalyzeAsync() is [Diagnostic finding, ..]; fixes++)
        {
            List<Snippet> offers = await current.OffersAsync(finding);
            Assert.That(offers, Is.Not.Empty, $"{finding}\n{await current.BodyAsync()}");
            Assert.That(fixes, Is.LessThan(MaxFixes), await current.BodyAsync());
            current = offers[0];
        }

        return current;
    }

    public async Task<Type> LoadAsync()
    {
        using MemoryStream image = new();
        Assert.That((await document.Project.GetCompilationAsync())!.Emit(image).Success);
        return Assembly.Load(image.ToArray()).GetType("Checkout")!;
    }

    public async Task<string> BodyAsync() =>
        (await document.GetSyntaxRootAsync())!.DescendantNodes().OfType<BlockSyntax>().First().ToFullString();

    private async Task<ImmutableArray<Diagnostic>> RunAnalyzerAsync()
    {
        Compilation compilation = (await document.Project.GetCompilationAsync())!;
        ImmutableArray<Diagnostic> all = await compilation
            .WithAnalyzers([new WorkflowAnalyzer()])
            .GetAllDiagnosticsAsync();
        ILookup<bool, Diagnostic> byIsOurs = all.ToLookup(one =>
            one.Id.StartsWith("LOOMJOB", StringComparison.Ordinal)
        );

        // AD0001 reports an exception of the analyzer.
        Assert.That(
            byIsOurs[false].Where(one => one.Severity == DiagnosticSeverity.Error || one.Id == "AD0001"),
            Is.Empty
        );
        return
        [
            .. byIsOurs[true].OrderBy(one => one.Id, StringComparer.Ordinal).ThenBy(one => one.Location.SourceSpan),
        ];
    }

    private async Task<List<Snippet>> OffersAsync(Diagnostic finding) =>
        (await ApplyFixesAsync(document.Project, finding)).ConvertAll(one => new Snippet(
            one.Project.GetDocument(document.Id)!
        ));

    // Each snippet binds its references anew, so it gets only those that it needs.
    private static bool IsNeeded(string path) =>
        Path.GetFileNameWithoutExtension(path)
            is "System.Private.CoreLib"
                or "System.Runtime"
                or "System.Private.Uri"
                or "System.Collections"
                or "System.Collections.Concurrent"
                or "System.Linq"
                or "System.Net.Http"
                or "System.Threading.Channels"
                or "System.Threading.Tasks.Parallel"
                or "Microsoft.Extensions.Logging.Abstractions"
                or "Loom.Core"
                or "Loom.Jobs"
                or "Loom.Analyzers.Tests";
}

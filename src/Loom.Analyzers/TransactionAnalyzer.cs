using System.Collections.Immutable;
using Loom.Analyzers.Checks;
using Loom.Analyzers.Code;
using Loom.Analyzers.Transactions;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.Diagnostics;
using Microsoft.CodeAnalysis.Operations;
using static Loom.Analyzers.Transactions.StoreApi;

namespace Loom.Analyzers;

/// <summary>
/// Finds transactions, updates and puts that compile and pass a first test, but lose data. It shows each function that has
/// a transaction, and each call, to the checks in the folder Transactions.
/// </summary>
[DiagnosticAnalyzer(LanguageNames.CSharp)]
public sealed class TransactionAnalyzer : DiagnosticAnalyzer
{
    public override ImmutableArray<DiagnosticDescriptor> SupportedDiagnostics => TransactionRules.All;

    public override void Initialize(AnalysisContext context)
    {
        context.ConfigureGeneratedCodeAnalysis(GeneratedCodeAnalysisFlags.None);
        context.EnableConcurrentExecution();
        context.RegisterOperationAction(AnalyzeMember, OperationKind.MethodBody, OperationKind.ConstructorBody);
        context.RegisterOperationAction(
            AnalyzeMember,
            OperationKind.FieldInitializer,
            OperationKind.PropertyInitializer
        );
    }

    private static void AnalyzeMember(OperationAnalysisContext context)
    {
        IOperation member = context.Operation;
        ProjectSource source = new(member.SemanticModel!, context.CancellationToken);
        TransactionCode code = new(source);
        StaleCopies copies = new(source);
        OutsideObjects outside = new(source);
        foreach (IOperation part in member.DescendantsAndSelf())
        {
            IEnumerable<Diagnostic?> findings = part switch
            {
                IInvocationOperation call =>
                [
                    .. AssignmentResults.Check(call, source),
                    .. outside.CheckUpdate(call),
                    copies.Check(call),
                    CheckResultIsUsed(call),
                ],
                _ when part == member || part.IsFunction() => CheckFunction(part, source, code),
                _ => [],
            };
            foreach (Diagnostic finding in findings.OfType<Diagnostic>())
            {
                context.ReportDiagnostic(finding);
            }
        }
    }

    private static List<Diagnostic?> CheckFunction(IOperation function, ProjectSource source, TransactionCode code)
    {
        List<Diagnostic?> findings = [];
        bool hasOwn = GetsTransaction(function.Method());
        bool isInner = function.Ancestors().Any(one => GetsTransaction(one.Method()));
        if (hasOwn || isInner || function.PartsOfBody().Any(IsCurrentTransaction))
        {
            findings.AddRange(new EarlyReturns(source, code).Check(function));
        }

        // The tasks of a function inside another one are checked with that.
        if (hasOwn && !isInner)
        {
            findings.AddRange(new DroppedTasks(source, code).Check(function));
        }

        // A helper method may leave the put to its caller, and may get objects that its caller has read.
        if (
            !isInner
            && function.IsFunction()
            && function.Method() is { Parameters.Length: 1 } method
            && hasOwn
            && TakesTransaction(method)
        )
        {
            findings.Add(
                function is IAnonymousFunctionOperation ? new ForgottenPuts(source, function).Check(code) : null
            );
            findings.AddRange(new OutsideObjects(source).Check(function));
        }

        return findings;
    }

    private static Diagnostic? CheckResultIsUsed(IInvocationOperation call) =>
        call.TargetMethod.Name == "PutIfUnchangedAsync"
        && IsOfLoom(call.TargetMethod)
        && call.Ancestors()
            .SkipWhile(one => one is IInvocationOperation { TargetMethod.Name: "ConfigureAwait" })
            .First()
            is IAwaitOperation { Parent: IExpressionStatementOperation }
            ? TransactionRules.IgnoredConflict.At(call)
            : null;

    private static bool IsCurrentTransaction(IOperation part) =>
        part is IPropertyReferenceOperation { Property.Name: "Current" } read
        && IsTransaction(read.Property.ContainingType);
}

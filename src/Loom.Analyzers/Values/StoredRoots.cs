using Loom.Analyzers.Code;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.Operations;
using static Loom.Analyzers.Code.WorkflowApi;

namespace Loom.Analyzers.Values;

/// <summary>Recognizes the code that makes Loom store a type with its default JSON.</summary>
internal static class StoredRoots
{
    /// <summary>The calls for plain keys, jobs and older versions of a record. Their values have these type parameters.</summary>
    private static readonly HashSet<string> ValueParameters = ["T", "TJob", "TInput", "TResult", "TOld"];

    private static readonly HashSet<string> ValueCalls =
    [
        "Get",
        "GetAsync",
        "GetRecord",
        "GetRecordAsync",
        "ListAsync",
        "Put",
        "PutAsync",
        "UpdateAsync",
        "WatchAsync",
        "ReadVersion",
        "KeepWritingVersion",
        "Enqueue",
        "EnqueueAsync",
        "EnqueueManyAsync",
        "TryEnqueueAsync",
        "ScheduleAsync",
        "AddJobSchedule",
        "AddJobHandler",
        "GetPayload",
        "GetProgress",
        "HeartbeatAsync",
        "GetResult",
        "SetResult",
        "Signal",
        "SignalAsync",
        "SignalOrEnqueueAsync",
        "OnSignal",
        "WaitForSignalAsync",
        "StepAsync",
        "CallChildAsync",
        "ContinueAsNewAsync",
    ];

    /// <summary>Returns the types that a call or a <c>new</c> stores. For other code it only compares names.</summary>
    public static IEnumerable<ITypeSymbol> Of(IOperation operation) =>
        operation switch
        {
            IObjectCreationOperation creation => OfMap(creation.Constructor, creation.Arguments),
            IInvocationOperation { TargetMethod.MethodKind: MethodKind.Constructor } ofBase => OfMap(
                ofBase.TargetMethod,
                ofBase.Arguments
            ),
            IInvocationOperation { TargetMethod.IsGenericMethod: true } call
                when call.TargetMethod.ContainingAssembly?.Name is "Loom.Core" or "Loom.Jobs" => OfCall(call),
            _ => [],
        };

    /// <summary>Returns the payloads of a class that handles jobs.</summary>
    public static IEnumerable<ITypeSymbol> OfHandler(INamedTypeSymbol type) =>
        type
            .Interfaces.Where(one =>
                one.Name is "IJobHandler" or "IWorkflow" && one.ContainingAssembly?.Name == "Loom.Jobs"
            )
            .SelectMany(one => one.TypeArguments);

    private static IEnumerable<ITypeSymbol> OfCall(IInvocationOperation call)
    {
        IMethodSymbol method = call.TargetMethod;
        if (method.Name is "Map" or "AddMap")
        {
            return method.TypeArguments.Skip(1);
        }

        return ValueCalls.Contains(method.Name) && UsesDefaultJson(call.Arguments)
            ? method.TypeArguments.Where((_, place) => ValueParameters.Contains(method.TypeParameters[place].Name))
            : [];
    }

    /// <summary>
    /// Returns the value type of a map that a constructor creates. A class of the application that is not generic needs
    /// no look, because its own call of the base constructor names the type and the serializer.
    /// </summary>
    private static IEnumerable<ITypeSymbol> OfMap(IMethodSymbol? constructor, IEnumerable<IArgumentOperation> arguments)
    {
        INamedTypeSymbol? created = constructor?.ContainingType;
        for (INamedTypeSymbol? type = created; type is { IsGenericType: true }; type = type.BaseType)
        {
            if (type.Name == "LoomMap" && NameOf(type) == "Loom.LoomMap")
            {
                // A generic class of the application may choose the serializer by itself.
                ITypeSymbol value = type.TypeArguments[1];
                bool mayBePacked =
                    !Variables.AreSame(type, created) && value.HasAttribute("MessagePackObjectAttribute");
                return UsesDefaultJson(arguments) && !mayBePacked ? [value] : [];
            }
        }

        return [];
    }

    private static bool UsesDefaultJson(IEnumerable<IArgumentOperation> arguments) =>
        arguments
            .Where(one => one.Parameter?.Type.Name == "ILoomSerializer")
            .All(one =>
                one.Value.Unwrapped() is IInvocationOperation { TargetMethod: { Name: "Json" } json }
                && NameOf(json.ContainingType) == "Loom.LoomSerializer"
                && !json.Parameters.Any(parameter => parameter.Type.Name == "JsonTypeInfo")
            );
}

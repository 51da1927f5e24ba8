using System.Reflection;
using System.Text.Json.Serialization;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;
using Microsoft.CodeAnalysis.Emit;
using NUnit.Framework;

namespace Loom.Core.Tests.Shapes.Changes;

/// <summary>Compiles many releases into one assembly. That has no reference to Loom unless a class has an attribute of Loom.</summary>
internal static class Compiler
{
    private const string Usings = """
        global using System;
        global using System.Collections.Generic;
        global using System.ComponentModel;
        global using System.Text.Json;
        global using System.Text.Json.Serialization;
        global using Loom;
        """;

    private static readonly CSharpCompilation Empty = CSharpCompilation.Create(
        null,
        references: Directory
            .GetFiles(Path.GetDirectoryName(typeof(object).Assembly.Location)!, "System.*.dll")
            .Append(typeof(ILoomStore).Assembly.Location)
            .Select(path => MetadataReference.CreateFromFile(path)),
        options: new(OutputKind.DynamicallyLinkedLibrary, nullableContextOptions: NullableContextOptions.Enable)
    );

    /// <summary>Gives each release its class, and with <paramref name="hasContext"/> the metadata of a generated context.</summary>
    public static void Compile(IReadOnlyList<SourceRelease> releases, bool hasContext)
    {
        string[] files = [Usings, ClassChanges.SharedTypes, .. releases.Select(one => one.Source)];
        Compilation compilation = Empty
            .WithAssemblyName($"Application{Guid.NewGuid():N}")
            .AddSyntaxTrees(files.Select(file => CSharpSyntaxTree.ParseText(file)));
        using MemoryStream image = new();
        EmitResult result = (hasContext ? AddContext(compilation, releases) : compilation).Emit(image);
        Assert.That(
            result
                .Diagnostics.Where(one => one.Severity == DiagnosticSeverity.Error)
                .Select(one => $"{one} in {one.Location.SourceTree?.ToString().Split('\n')[0]}"),
            Is.Empty
        );

        Assembly assembly = Assembly.Load(image.ToArray());
        JsonSerializerContext? context = (JsonSerializerContext?)
            assembly.GetType("AppJson")?.GetProperty("Default")!.GetValue(null);
        foreach (SourceRelease release in releases)
        {
            release.Load(assembly, context);
        }
    }

    private static Compilation AddContext(Compilation compilation, IEnumerable<SourceRelease> releases)
    {
        string context = $"""
            [JsonSourceGenerationOptions(GenerationMode = JsonSourceGenerationMode.Metadata)]
            {string.Concat(releases.Select(one => $"[JsonSerializable(typeof(Item{one.Number}))]"))}
            public partial class AppJson : JsonSerializerContext;
            """;
        Type generator = Assembly
            .LoadFrom(Path.Combine(AppContext.BaseDirectory, "System.Text.Json.SourceGeneration.dll"))
            .GetType("System.Text.Json.SourceGeneration.JsonSourceGenerator", throwOnError: true)!;
        CSharpGeneratorDriver
            .Create((IIncrementalGenerator)Activator.CreateInstance(generator)!)
            .RunGeneratorsAndUpdateCompilation(
                compilation.AddSyntaxTrees(CSharpSyntaxTree.ParseText(context)),
                out Compilation generated,
                out _
            );
        return generated;
    }
}

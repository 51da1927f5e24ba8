namespace Loom.Core.Tests.Shapes.Changes;

internal enum ClassForm
{
    PositionalRecord,
    RecordWithInit,
    PublicSetters,
    PrimaryConstructor,
    PrivateSettersAndParameterlessConstructor,
    PrivateSettersAndNoParameterlessConstructor,
    ParametersWithOtherNames,
    RequiredMembers,
    Struct,
    ReadonlyStruct,
    JsonConstructor,
}

/// <summary>Writes the source of a release as a developer would who has never heard of Loom.</summary>
internal static class ClassForms
{
    /// <summary>Returns the record's class <c>Item#</c>, and <c>Samples#</c> with the values of the property that changes.</summary>
    /// <remarks><c>Item#</c> has a <c>Name</c>. The property is in that class, or in the class <c>Line#</c> of its <c>Lines</c>.</remarks>
    public static string SourceOf(ClassForm form, Column column, string? unfit)
    {
        string classes = column.IsInList
            ? ClassOf(form, "Item#", new("List<Line#>", "", "") { Name = "Lines" }) + ClassOf(form, "Line#", column)
            : ClassOf(form, "Item#", column);
        string type = column.Type ?? "object?";
        return $$"""
            {{classes}}
            {{column.Types}}
            public static class Samples#
            {
                public static {{type}} First => {{column.First}};
                public static {{type}} Second => {{column.Second}};
                public static {{type}} Unfit => {{unfit ?? "default"}};
            }
            """;
    }

    private static string ClassOf(ClassForm form, string name, Column column)
    {
        string initializer = column.Default is null ? "" : $" = {column.Default};";
        bool isParameter =
            column.Type is not null
            && !column.NeedsInitializer
            && (column.Default is null || !SetsDefaultsInInitializers(form));
        string parameterName = form switch
        {
            ClassForm.PositionalRecord or ClassForm.Struct or ClassForm.ReadonlyStruct => column.Name,
            ClassForm.ParametersWithOtherNames => "given",
            _ => column.Name.ToLowerInvariant(),
        };
        string parameter = isParameter ? $", {column.Type} {parameterName}{initializer.TrimEnd(';')}" : "";
        string assignment = isParameter ? $"{column.Name} = {parameterName};" : "";
        string other = isParameter ? "" : Property(form == ClassForm.ReadonlyStruct ? "init;" : "set;", initializer);
        string privateSetters =
            $"public string Name {{ get; private set; }} {Property("private set;", isParameter ? "" : initializer)}";
        return form switch
        {
            ClassForm.PositionalRecord => $"public record {name}(string Name{parameter}) {{ {other} }}",
            ClassForm.Struct => $"public record struct {name}(string Name{parameter}) {{ {other} }}",
            ClassForm.ReadonlyStruct => $"public readonly record struct {name}(string Name{parameter}) {{ {other} }}",
            ClassForm.RecordWithInit =>
                $"public record {name} {{ public string? Name {{ get; init; }} {Property("init;", initializer)} }}",
            ClassForm.PublicSetters =>
                $"public class {name} {{ public string? Name {{ get; set; }} {Property("set;", initializer)} }}",
            ClassForm.RequiredMembers =>
                $"public class {name} {{ public required string Name {{ get; init; }} {(column.Default is null ? Property("init;", "", "required ") : Property("init;", initializer))} }}",
            ClassForm.PrimaryConstructor =>
                $"public class {name}(string name{parameter}) {{ public string Name {{ get; }} = name; {(isParameter ? Property("", $" = {parameterName};") : other)} }}",
            ClassForm.JsonConstructor =>
                $"public class {name} {{ [JsonConstructor] public {name}(string name{parameter}) {{ Name = name; {assignment} }} public string Name {{ get; }} {(isParameter ? Property("", "") : other)} }}",
            ClassForm.PrivateSettersAndParameterlessConstructor =>
                $"public class {name} {{ private {name}() {{ }} public {name}(string name{parameter}) {{ Name = name; {assignment} }} {privateSetters} }}",
            ClassForm.PrivateSettersAndNoParameterlessConstructor =>
                $"public class {name} {{ public {name}(string name{parameter}) {{ Name = name; {assignment} }} {privateSetters} }}",
            _ =>
                $"public class {name} {{ public {name}(string title{parameter}) {{ Name = title; {assignment} }} {privateSetters} }}",
        };

        string Property(string setter, string end, string modifier = "") =>
            column.Type is null ? "" : $"public {modifier}{column.Type} {column.Name} {{ get; {setter} }}{end}";
    }

    private static bool SetsDefaultsInInitializers(ClassForm form) =>
        form
            is ClassForm.PrivateSettersAndParameterlessConstructor
                or ClassForm.PrivateSettersAndNoParameterlessConstructor;
}

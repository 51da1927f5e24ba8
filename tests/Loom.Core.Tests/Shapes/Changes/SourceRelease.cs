using System.Collections;
using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text.Json.Serialization;
using System.Text.RegularExpressions;

namespace Loom.Core.Tests.Shapes.Changes;

/// <summary>The values of <see cref="Column"/> and <see cref="ClassChange"/>, by name.</summary>
internal enum Sample
{
    First,
    Second,
    Unfit,
}

/// <summary>One release of an application: its source, and after <see cref="Compiler"/> its classes.</summary>
internal sealed partial class SourceRelease
{
    private static int count;

    private readonly Column column;

    // The error whose advice the source has followed.
    private string? followed;
    private Assembly assembly = null!;

    public SourceRelease(ClassForm form, Column column, string? unfit = null)
    {
        this.column = column;
        Source = NumberSign().Replace(ClassForms.SourceOf(form, column, unfit), $"{Number}");
    }

    public int Number { get; } = Interlocked.Increment(ref count);

    public string Source { get; private set; }

    /// <summary>Whether the release has had the one edit that an error may ask for.</summary>
    public bool HasUsedItsEdit => followed is not null;

    public JsonSerializerContext? Context { get; private set; }

    public Type Class => TypeNamed("Item");

    /// <summary>The property that changes, or null if the record's own class lacks it.</summary>
    public PropertyInfo? Property => Class.GetProperty(column.Name);

    public static string NameOf(object record) => (string)Get(record, "Name")!;

    /// <summary>Sets the name, also in a class that has no setter for it.</summary>
    public static object Rename(object record, string name) => Set(record, "Name", name);

    public void Load(Assembly compiled, JsonSerializerContext? context)
    {
        assembly = compiled;
        Context = context;
    }

    public void Follow(string message)
    {
        Source = Advice.Apply(WithValueOfInitializer(message), Source);
        followed = message;
    }

    public object? ValueOf(Sample sample) =>
        sample == Sample.First && followed?.Contains("it is null in those records", StringComparison.Ordinal) == true
            ? null
            : TypeNamed("Samples").GetProperty($"{sample}")!.GetValue(null);

    public object? ValueIn(object record) =>
        Get(column.IsInList ? ((IList)Get(record, "Lines")!)[0]! : record, column.Name);

    public object Create(string name, Sample sample)
    {
        object record = Rename(RuntimeHelpers.GetUninitializedObject(Class), name);
        if (!column.IsInList)
        {
            return Set(record, column.Name, ValueOf(sample));
        }

        object line = Rename(RuntimeHelpers.GetUninitializedObject(TypeNamed("Line")), "line");
        IList lines = (IList)Activator.CreateInstance(typeof(List<>).MakeGenericType(line.GetType()))!;
        lines.Add(Set(line, column.Name, ValueOf(sample)));
        return Set(record, "Lines", lines);
    }

    /// <summary>Where Loom cannot see an initializer, its error leaves the value of the attribute to the reader.</summary>
    private string WithValueOfInitializer(string message)
    {
        if (
            column.Default is not { } value
            || !message.Contains("such as that of an initializer", StringComparison.Ordinal)
        )
        {
            return message;
        }

        string arguments = ValueOf(Sample.First) switch
        {
            decimal or TimeSpan => FormattableString.Invariant($"typeof({column.Type}), \"{ValueOf(Sample.First)}\""),
            DateTime time => $"typeof(DateTime), \"{time:O}\"",
            _ => value,
        };
        return DeclaredValue()
            .Replace(message, match =>
                match.Groups[1].Success ? $"= {value}{match.Groups[1]}" : $"DefaultValue({arguments})]"
            );
    }

    private static FieldInfo? FieldOf(object target, string property) =>
        target.GetType().GetField($"<{property}>k__BackingField", BindingFlags.Instance | BindingFlags.NonPublic);

    private static object? Get(object target, string property) => FieldOf(target, property)?.GetValue(target);

    private static object Set(object target, string property, object? value)
    {
        FieldOf(target, property)?.SetValue(target, value);
        return target;
    }

    [GeneratedRegex(@"(?<=\w)#")]
    private static partial Regex NumberSign();

    [GeneratedRegex(@"DefaultValue\(.*?\)\]|(?<=`|\} )= [^`;]*(;?`)")]
    private static partial Regex DeclaredValue();

    private Type TypeNamed(string name) => assembly.GetType($"{name}{Number}", throwOnError: true)!;
}

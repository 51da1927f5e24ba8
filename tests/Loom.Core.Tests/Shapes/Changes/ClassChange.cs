namespace Loom.Core.Tests.Shapes.Changes;

/// <summary>The property that changes, as one release has it. All texts are C#, where # stands for a number that makes a name unique.</summary>
/// <param name="Type">Its type, or null if the release lacks the property.</param>
/// <param name="First">Its value in a record that the old release has created.</param>
/// <param name="Second">Its value in a record that the new release has created.</param>
internal sealed record Column(string? Type, string First, string Second)
{
    public static Column None { get; } = new(null, "null", "null");

    public string Name { get; init; } = "Value";

    /// <summary>The default that the author writes, in the way that is usual for the form of the class.</summary>
    public string? Default { get; init; }

    /// <summary>Whether the default is no constant of C#, so that only an initializer can hold it.</summary>
    public bool NeedsInitializer => Default is ['[', ..] || Default?.Contains('(', StringComparison.Ordinal) == true;

    /// <summary>Further types that the release declares.</summary>
    public string Types { get; init; } = "";

    /// <summary>Whether the property is that of each element of a list, and not that of the record.</summary>
    public bool IsInList { get; init; }
}

/// <summary>A safe change of a class: System.Text.Json reads the old JSON rightly.</summary>
internal sealed record ClassChange(string Name, Column Old, Column New)
{
    /// <summary>A value of the new type that an old server must refuse to read.</summary>
    public string? Unfit { get; init; }

    /// <summary>Whether a still earlier release has written a record without the property.</summary>
    public bool HasEarlierRecord { get; init; }
}

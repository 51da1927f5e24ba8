using System.Reflection;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace Loom.Core.Shapes;

/// <summary>What is stored at one place of a record: a single value, an enum, a collection or an object.</summary>
/// <remarks>
/// Types may hold each other, so a shape names an inner one by its position in <see cref="ValueShape.Types"/>. The names of
/// classes are no part of it, because records do not store them.
/// </remarks>
/// <param name="Forms">Each form in which some class has written the place, such as <c>Int32</c> (<see cref="ShapeForms"/>).</param>
internal sealed record TypeShape(string[] Forms)
{
    /// <summary>The type of a collection's elements.</summary>
    public int? Element { get; init; }

    /// <summary>The type of a dictionary's keys.</summary>
    public int? Key { get; init; }

    /// <summary>The stored members of an object.</summary>
    public MemberShape[]? Members { get; init; }

    /// <summary>The values of an enum, or the derived types of an object, each under the name or number that is stored.</summary>
    public MemberShape[]? Cases { get; init; }

    /// <summary>The name of the member that tells derived types apart, such as <c>$type</c>.</summary>
    public string? Discriminator { get; init; }

    /// <summary>Whether some class may write any members here, as one with <c>[JsonExtensionData]</c> or a <c>JsonElement</c> does.</summary>
    public bool IsOpen { get; init; }

    /// <summary>The form that a <see cref="LoomFormerTypeAttribute"/> declares for the place. It is null in a stored shape.</summary>
    [JsonIgnore]
    public string? FormerForm { get; init; }

    /// <summary>The type of this process that the shape describes. It is null in a stored shape.</summary>
    [JsonIgnore]
    public Type? Source { get; init; }
}

/// <summary>A member of an object, a value of an enum, or a derived type.</summary>
/// <param name="Name">The name or number that is stored.</param>
internal sealed record MemberShape(string Name)
{
    /// <summary>The position of its type. A value of an enum has none.</summary>
    public int? Type { get; init; }

    /// <summary>Whether some class has no constant default for the member, and so needs it in each record.</summary>
    public bool IsRequired { get; init; }

    /// <summary>Whether some class has written records without knowing it, or leaves it out.</summary>
    public bool MayBeMissing { get; init; }

    /// <summary>
    /// The JSON that each class reads from a record without the member (<see cref="PropertyDefault"/>). For a combination of flags, it is
    /// the flags that its name stands for.
    /// </summary>
    public string? Default { get; init; }

    /// <summary>When the member came. Those of the first class have 0, and each class that adds members gives them the next number.</summary>
    public int Generation { get; init; }

    /// <summary>The names that it has had in C#, if a number is stored. They show when a number gets another meaning.</summary>
    public string[]? Meanings { get; init; }

    /// <summary>The property or field of this process. It is null in a stored shape.</summary>
    [JsonIgnore]
    public MemberInfo? Source { get; init; }

    /// <summary>What this process knows about the default. It is null in a stored shape, and for other formats than JSON.</summary>
    [JsonIgnore]
    public PropertyDefault? OwnDefault { get; init; }

    /// <summary>How this process serializes the member. It is null in a stored shape, and for other formats than JSON.</summary>
    [JsonIgnore]
    public JsonPropertyInfo? Property { get; init; }
}

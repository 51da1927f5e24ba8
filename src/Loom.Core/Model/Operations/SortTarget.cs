using System.Text.Json.Serialization;

namespace Loom.LowLevel;

/// <summary>The property by which the keys of a range read are sorted.</summary>
[JsonConverter(typeof(JsonStringEnumConverter<SortTarget>))]
public enum SortTarget : byte
{
    /// <summary>Sorts by the key itself.</summary>
    Key = 0,

    /// <summary>Sorts by the key's version.</summary>
    Version = 1,

    /// <summary>Sorts by the revision at which the key was created.</summary>
    Create = 2,

    /// <summary>Sorts by the revision at which the key was last written.</summary>
    Mod = 3,

    /// <summary>Sorts by the key's value.</summary>
    Value = 4,
}

namespace Loom.Core.Values;

/// <summary>
/// Why a part of a value would differ after it is serialized and read back. Each kind has its own advice in the error
/// message.
/// </summary>
internal enum LossKind
{
    /// <summary>A member of the application's type has another value after it is serialized and read back.</summary>
    Member,

    /// <summary>A value is deserialized as another type than it had, such as its base class.</summary>
    OtherType,

    /// <summary>
    /// A value is one of the static instances of its class, so no deserialized copy can be equal to it.
    /// </summary>
    StaticInstance,

    /// <summary>The serializer cannot make a collection, or gives it other elements or another order.</summary>
    Collection,

    /// <summary>A set or a dictionary loses its comparer when it is serialized and read back.</summary>
    Comparer,

    /// <summary>A collection has members beside its elements, and a serializer writes only the elements.</summary>
    BesideElements,

    /// <summary>JSON cannot write the keys of a dictionary as names.</summary>
    Key,

    /// <summary>A public property has a value that <c>[JsonIgnore]</c> leaves out (<see cref="StateField.IsOnlyHidden"/>).</summary>
    Hidden,

    /// <summary>A <see cref="DateTime"/> is local, so its day and hour depend on the machine that reads it.</summary>
    LocalTime,

    /// <summary>The serializer has no format for a value of one of the runtime's own types.</summary>
    NoFormat,

    /// <summary>A value cannot be stored faithfully, because one of its strings is not valid Unicode.</summary>
    BrokenText,

    /// <summary>A value cannot be serialized, because an object in it refers back to one that holds it.</summary>
    Cycle,

    /// <summary>Serializing or deserializing a value throws, for a reason that no other kind names.</summary>
    Throws,

    /// <summary>
    /// A value cannot be compared with its deserialized copy, because this native program has no metadata of fields.
    /// </summary>
    NoMetadata,
}

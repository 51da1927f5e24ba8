namespace Loom.Store.Values;

/// <summary>Why a part of a value would not come back. Each kind has its own advice.</summary>
internal enum LossKind
{
    /// <summary>A member of the application's type comes back with another value.</summary>
    Member,

    /// <summary>A value comes back as another type, such as its base class.</summary>
    OtherType,

    /// <summary>A value is one of the static instances of its class, and no copy can be equal to it.</summary>
    StaticInstance,

    /// <summary>The serializer cannot make a collection, or gives it other elements or another order.</summary>
    Collection,

    /// <summary>A set or a dictionary comes back without its comparer.</summary>
    Comparer,

    /// <summary>A collection has members beside its elements, and a serializer writes only the elements.</summary>
    BesideElements,

    /// <summary>JSON cannot write the keys of a dictionary as names.</summary>
    Key,

    /// <summary>An object keeps a hash code that its constructor has computed.</summary>
    HashCode,

    /// <summary>The serializer has no format for a value of one of the runtime's own types.</summary>
    NoFormat,

    /// <summary>A string is no valid Unicode.</summary>
    BrokenText,

    /// <summary>An object refers to one that holds it.</summary>
    Cycle,

    /// <summary>Writing or reading throws for another reason.</summary>
    Throws,

    /// <summary>A native program has no metadata of fields, so nothing can be compared.</summary>
    NoMetadata,
}

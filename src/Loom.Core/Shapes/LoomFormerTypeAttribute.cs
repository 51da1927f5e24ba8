namespace Loom;

/// <summary>
/// Declares that a stored property had another type, whose JSON its new type reads: <c>int</c> before <c>decimal</c>,
/// <c>List</c> before <c>HashSet</c>, <c>DateTime</c> before <c>DateTimeOffset</c>, text before an enum, or <c>long</c> before an
/// id whose converter writes that number. Without it, a map refuses the class with <see cref="LoomErrorCode.ShapeMismatch"/>.
/// </summary>
/// <remarks>
/// No record is rewritten, and old servers keep running. They go on reading each value that the former type holds exactly. At any
/// other value, such as 2.5 for an <c>int</c> or a time with an offset for a <c>DateTime</c>, their read fails with
/// <see cref="LoomErrorCode.UnreadableRecord"/>, and never returns another value. Keep the attribute, because old records may stay for ever.
/// </remarks>
/// <param name="type">The type that the property had in the release before.</param>
[AttributeUsage(AttributeTargets.Property | AttributeTargets.Field)]
public sealed class LoomFormerTypeAttribute(Type type) : Attribute
{
    /// <summary>The type that the property had in the release before.</summary>
    public Type Type { get; } = type;
}

namespace Loom.Core.Values;

/// <summary>
/// Describes the first part of a value that would differ after the value is serialized and read back.
/// </summary>
/// <param name="Kind">What goes wrong.</param>
/// <param name="Declared">The type of the member or element.</param>
/// <param name="Actual">The type of the value in it.</param>
internal sealed record Loss(LossKind Kind, Type Declared, Type Actual)
{
    /// <summary>
    /// The path from the whole value to the part that serialization would lose, such as <c>.Items[2].Price</c>.
    /// </summary>
    public string Path { get; private init; } = "";

    /// <summary>
    /// The innermost member that the application can change, on the path to the part that serialization would lose,
    /// such as <c>Item.Price</c>.
    /// </summary>
    public string? Member { get; private init; }

    /// <summary>What the serializer threw, if it did.</summary>
    public Exception? Cause { get; init; }

    /// <summary>
    /// Returns this description of a part that serialization would lose, with the member that holds the part added to
    /// the front of its path.
    /// </summary>
    public Loss InMember(Type owner, string name) =>
        this with
        {
            Path = $".{name}{Path}",
            Member = Member ?? (TypeFacts.IsOfRuntime(owner) ? null : $"{TypeFacts.NameOf(owner)}.{name}"),
        };

    /// <summary>
    /// Returns this description of a part that serialization would lose, with the element that holds the part added to
    /// the front of its path. The path has a position and not a key, because a key may be secret.
    /// </summary>
    public Loss InElement(int position) => this with { Path = $"[{position}]{Path}" };
}

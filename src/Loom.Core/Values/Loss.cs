namespace Loom.Store.Values;

/// <summary>The first part of a value that would not come back as it was put.</summary>
/// <param name="Kind">What goes wrong.</param>
/// <param name="Declared">The type of the member or element.</param>
/// <param name="Actual">The type of the value in it.</param>
internal sealed record Loss(LossKind Kind, Type Declared, Type Actual)
{
    /// <summary>The path from the whole value to the part, such as <c>.Items[2].Price</c>.</summary>
    public string Path { get; private init; } = "";

    /// <summary>The innermost member on the path that the application can change, such as <c>Item.Price</c>.</summary>
    public string? Member { get; private init; }

    /// <summary>What the serializer threw, if it did.</summary>
    public Exception? Cause { get; init; }

    /// <summary>Returns the same loss, with the member that holds the part added to the front of its path.</summary>
    public Loss InMember(Type owner, string name) =>
        this with
        {
            Path = $".{name}{Path}",
            Member = Member ?? (TypeFacts.IsOfRuntime(owner) ? null : $"{TypeFacts.NameOf(owner)}.{name}"),
        };

    /// <summary>
    /// Returns the same loss, with the element that holds the part added to the front of its path. The path has a
    /// position and not a key, because a key may be secret.
    /// </summary>
    public Loss InElement(int position) => this with { Path = $"[{position}]{Path}" };
}
